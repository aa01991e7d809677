/** Tells the user which file or variable to change when a port or a name is already in use. */

import { isIPv6 } from 'node:net';
import { join } from 'node:path';
import { fallbackOnStackError } from '../../base/errors.ts';
import { arrayOrEmpty, isUnknownRecord } from '../../base/fields.ts';
import { formatFullList } from '../../base/format.ts';
import { readText } from '../../config/text-file.ts';
import { parseYamlMapping } from '../../config/yaml.ts';
import { type ComposeProject, loadComposeProject } from './compose.ts';
import type { PublishedPort } from './compose-file.ts';
import { type ComposeFilePaths, listComposePaths, overrideFileNames } from './compose-files.ts';
import { interpolateVariables, listVariableNames, parseSingleVariableName } from './compose-variables.ts';
import { readEnvFile } from './env-file.ts';
import { readFileTimes } from './project/file-times.ts';
import { splitPort } from './templates.ts';

type Section = 'services' | 'networks' | 'volumes';
/** One file's part of a service, a network or a volume, before interpolation. */
type Declaration = { readonly path: string; readonly key: string; readonly body: Readonly<Record<string, unknown>> };
type DeclaredPort = { readonly path: string; readonly published: string; readonly target: string };

/** Also reads the files that are included or extended. They come first, because a later declaration wins. */
async function readDeclarations(project: ComposeProject, section: Section): Promise<readonly Declaration[]> {
  const mainPaths = listComposePaths(project);
  const defaultOverrides = overrideFileNames.map((name) => join(project.folder, name));
  const notIncluded = [...mainPaths, ...project.envFiles, ...defaultOverrides];
  // `readFileTimes` finds every file that the project refers to. A missing file has the time 0.
  const fileTimes = await readFileTimes(project);
  const included = [...fileTimes].filter(([path, time]) => time > 0 && !notIncluded.includes(path));

  const declarations: Declaration[] = [];
  for (const path of [...included.map(([name]) => name), ...mainPaths]) {
    const text = await readText(path).catch(fallbackOnStackError(''));
    const entries = parseYamlMapping(text, { maxAliasCount: 10_000 })?.[section];
    for (const [key, body] of Object.entries(isUnknownRecord(entries) ? entries : {}))
      if (isUnknownRecord(body)) declarations.push({ path, key, body });
  }
  return declarations;
}

function listPorts({ path, body }: Declaration): readonly DeclaredPort[] {
  return arrayOrEmpty(body.ports).map((port) => {
    const { published = '', target } = isUnknownRecord(port) ? port : splitPort(String(port));
    return { path, published: String(published), target: String(target) };
  });
}

/** Returns the host port; 0 for a range, or if the engine chooses it. A variable may expand to `127.0.0.1:80`. */
const resolveHostPort = ({ variables }: ComposeProject, { published }: DeclaredPort): number =>
  Number(interpolateVariables(published, variables).split(':').at(-1)) || 0;

/** Returns the variable that sets the host's port, unless it sets the container's port too. */
function findHostVariable({ published, target }: DeclaredPort): string | null {
  const variable = parseSingleVariableName(published);
  return variable === null || listVariableNames(target).includes(variable) ? null : variable;
}

/** Says where a variable must be set to take effect: `in /app/.env` or `in this shell`. */
async function locateVariable({ envFiles, folder, variables }: ComposeProject, name: string): Promise<string> {
  if (variables[name] === undefined) return `in ${envFiles.at(-1) ?? join(folder, '.env')}`;
  for (const path of envFiles.toReversed()) {
    const value = (await readEnvFile(path, variables))[name];
    if (value !== undefined) return value === variables[name] ? `in ${path}` : 'in this shell';
  }
  return 'in this shell';
}

/** Says how to move a service's port on the host, and only there. */
export async function adviseOtherPort(
  project: ComposeProject,
  {
    service,
    hostIp,
    hostPort,
    port,
  }: Pick<PublishedPort, 'hostIp' | 'hostPort' | 'port'> & { readonly service: string },
  freePort: number,
): Promise<string> {
  const { variables } = project;
  const declarations = (await readDeclarations(project, 'services')).filter(({ key }) => key === service);
  const ports = declarations.flatMap(listPorts);
  const matching = ports.filter((declared) => resolveHostPort(project, declared) === hostPort);
  const last = matching.at(-1);
  if (last === undefined) {
    // No file yields this host port, so it came from a variable in the shell that started the project.
    const mapping = ports.findLast(
      ({ target }) => Number.parseInt(interpolateVariables(target, variables), 10) === port,
    );
    const variable = parseSingleVariableName(mapping?.published ?? '');
    return variable === null
      ? 'change its port in the file that publishes it'
      : `set ${variable}=${freePort} in this shell`;
  }

  const variable = findHostVariable(last);
  if (variable !== null && matching.every(({ published }) => published === last.published)) {
    const value = interpolateVariables(last.published, variables).replace(/\d+$/, String(freePort));
    return `set ${variable}=${value} ${await locateVariable(project, variable)}`;
  }

  const paths = formatFullList([...new Set(matching.map(({ path }) => path))]);
  // Without its address, the port would be open on every interface.
  const address = isIPv6(hostIp) ? `[${hostIp}]` : hostIp;
  const published = address === '' ? freePort : `${address}:${freePort}`;
  return `publish ${published}:${port} instead in ${paths}`;
}

/** Names the file whose setting wins. */
export async function locateSetting(
  project: ComposeProject,
  section: Section,
  key: string,
  setting: string,
): Promise<string> {
  const declarations = await readDeclarations(project, section);
  const last = declarations.findLast((declaration) => declaration.key === key && setting in declaration.body);
  return last?.path ?? 'the file that sets it';
}

/** Lists what two copies of a project would share even under different names, each with its consequence. */
async function listSharedNames(project: ComposeProject): Promise<readonly string[]> {
  const lines = new Map<string, string>();
  function add(kind: string, template: unknown, { path, key }: Declaration, consequence: string): void {
    if (typeof template !== 'string') return;
    const name = interpolateVariables(template, project.variables);
    const isFixed = !listVariableNames(template).includes('COMPOSE_PROJECT_NAME');
    // A later file overrides an earlier one.
    if (isFixed) lines.set(`${kind} ${key}`, `the ${kind} ${name} in ${path}: ${consequence}`);
    else lines.delete(`${kind} ${key}`);
  }
  const nameOf = ({ key, body }: Declaration): unknown => body.name ?? (body.external ? key : undefined);

  for (const network of await readDeclarations(project, 'networks')) {
    add('network', nameOf(network), network, "each copy's services would also reach the other's, and mix their data");
    const [range] = arrayOrEmpty(isUnknownRecord(network.body.ipam) ? network.body.ipam.config : null).filter(
      isUnknownRecord,
    );
    add('subnet', range?.subnet, network, 'only one network can have it');
  }
  for (const volume of await readDeclarations(project, 'volumes'))
    add('volume', nameOf(volume), volume, 'both copies would use the same data');
  for (const service of await readDeclarations(project, 'services')) {
    add('container name', service.body.container_name, service, 'only one container can have it');
    for (const port of listPorts(service)) {
      const hostPort = resolveHostPort(project, port);
      const variable = findHostVariable(port);
      const place =
        variable === null ? `in ${port.path}` : `(set ${variable} ${await locateVariable(project, variable)})`;
      if (hostPort > 0)
        lines.set(`port ${hostPort}`, `the host port ${hostPort} ${place}: only one copy can publish it`);
    }
  }
  return [...lines.values()];
}

/** Explains how to run a second copy of a project, such as a Git worktree. With invalid files, it only suggests renaming. */
export async function adviseSecondCopy(
  files: ComposeFilePaths | null,
  env: NodeJS.ProcessEnv,
): Promise<readonly string[]> {
  const project =
    files && (await loadComposeProject({ project: null, composeFile: files, env }).catch(fallbackOnStackError(null)));
  if (project === null) return ["to run both, set COMPOSE_PROJECT_NAME in this folder's .env"];

  const rename = `to run both, set another COMPOSE_PROJECT_NAME ${await locateVariable(project, 'COMPOSE_PROJECT_NAME')}`;
  const shared = await listSharedNames(project);
  return shared.length === 0 ? [rename] : [`${rename}, and change these too:`, ...shared.map((line) => `- ${line}`)];
}

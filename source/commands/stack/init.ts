import { writeFile } from 'node:fs/promises';
import { dirname, join, relative, sep } from 'node:path';
import { StackError } from '../../base/errors.ts';
import type { Topology } from '../../base/topology.ts';
import { parseProjectFile } from '../../config/project-file.ts';
import { shippedComposeDir } from '../../platform/compose/shipped.ts';
import { connectPlatform } from '../../platform/connect.ts';
import type { ContainerDetails } from '../../platform/container.ts';
import {
  findComposeFolder,
  projectFileIn,
  projectFileName,
  usesProjectFileInCwd,
} from '../../systems/find/project-config.ts';
import { runStackDiscovery } from '../../systems/find/stack-discovery.ts';
import { remember, toAnswer } from '../../trust/consent.ts';
import { createFileQuestion } from '../../trust/found-file.ts';
import type { CommandDependencies } from '../command-dependencies.ts';
import { withStackToChange } from '../target/select.ts';

/** `paws-top init`: writes the discovered services to a project file for the user to correct. */
export async function initCommand(dependencies: CommandDependencies): Promise<number> {
  const { flags, env, stdout } = await withStackToChange(dependencies);
  const platform = await connectPlatform({ host: flags.host ?? null, env });
  try {
    const all = await platform.list(flags.project ?? []);
    const project = flags.project ?? null;
    const { topology } = await runStackDiscovery(platform, all, { project });
    if (topology.containers.length === 0) {
      const problem = project === null ? 'no stack found' : `"${project}" has no containers`;
      throw new StackError('precondition.no-stack', `${problem}: start the stack, then run init again`);
    }

    const { path, text } = generateProjectFile(topology, all);
    // Also save the settings that select this platform, such as the Kubernetes namespace. JSON is valid YAML.
    const selection = Object.entries(platform.selection ?? {})
      .map(([key, value]) => `\n${key}: ${escapeDollars(JSON.stringify(value))}\n`)
      .join('');
    await writeFile(path, text + selection, { flag: 'wx' }).catch((cause: NodeJS.ErrnoException) => {
      if (cause.code === 'EEXIST') throw new StackError('precondition.file-exists', `${path} already exists`);
      throw new StackError('precondition.cannot-write-file', `cannot write ${path}`, { cause });
    });
    // Mark the file as trusted. Only `selection` needs that, since nothing else in it points outside the containers.
    if (selection !== '') {
      const question = createFileQuestion(parseProjectFile(selection, path, env), env);
      await remember(toAnswer(question, true), env);
    }
    await stdout.write(`${path}\n`);
    return 0;
  } finally {
    platform.close();
  }
}

/** In a project file, `$` starts a variable, and `$$` is a literal dollar sign. */
const escapeDollars = (text: string): string => text.replaceAll('$', () => '$$');

/** Returns the project file's text and path (beside the Compose file, or in the current directory). @throws StackError */
export function generateProjectFile({ containers }: Topology, all: readonly ContainerDetails[]) {
  const stackIds = new Set(containers.map(({ id }) => id));
  const details = all.filter(({ container }) => stackIds.has(container.id));
  const folder = findComposeFolder(details.filter((entry) => !usesProjectFileInCwd(entry))) ?? process.cwd();
  if (isInsidePackage(folder)) {
    const reason = 'it is part of the paws-top installation, so an update would delete the file; run init elsewhere';
    throw new StackError('precondition.inside-package', `cannot write to ${folder}: ${reason}`);
  }

  const services = new Map(containers.map(({ service, name, role }) => [service ?? name, role]));
  // Comment out unrecognized services, so that discovery can still identify them later.
  const lines = [...services].map(([name, role]) => {
    const entry = `${JSON.stringify(name)}: ${role ?? 'none'}`;
    return role === null ? `  # ${entry}\n` : `  ${entry}\n`;
  });
  const path = projectFileIn(folder) ?? join(folder, projectFileName);
  return { path, text: `${schemaLine(folder)}\n${renderProjectFile(lines.join(''))}` };
}

/** Whether the folder belongs to the paws-top installation. In a Git clone, only the shipped compose directory counts. */
function isInsidePackage(folder: string): boolean {
  const root = dirname(shippedComposeDir());
  const isInstalled = root.split(sep).includes('node_modules');
  const packageFolder = isInstalled ? root : shippedComposeDir();
  return `${folder}${sep}`.startsWith(`${packageFolder}${sep}`);
}

/** Returns the comment that points yaml-language-server to the schema. The path is relative if the schema is in `folder`. */
function schemaLine(folder: string): string {
  const schema = join(shippedComposeDir(), 'schemas', 'paws-top.schema.json');
  const relativePath = relative(folder, schema);
  return `# yaml-language-server: $schema=${relativePath.startsWith('..') ? schema : relativePath}`;
}

const renderProjectFile = (
  services: string,
): string => `# Written by paws-top init. Settings in this file override auto-discovery; you can delete entries that are correct.
# To set a port, and read a password from the environment: { system: redis, port: 6380, password: $CACHE_PASSWORD }
services:
${services}
# To add members that do not run in a container, list them under the name of their system:
# patroni: { members: ["10.0.0.1:8008"], postgres: { user: postgres, password: $PGPASSWORD } }
`;

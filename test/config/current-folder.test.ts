import { mkdirSync, readFileSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { redirectWarnings } from '../../source/base/warnings.ts';
import { generateProjectFile } from '../../source/commands/stack/init.ts';
import { shippedComposeDir } from '../../source/platform/compose/shipped.ts';
import { readShippedSettings } from '../../source/platform/compose/shipped-settings.ts';
import type { ContainerDetails } from '../../source/platform/container.ts';
import { loadStackProjectFile } from '../../source/systems/find/project-config.ts';
import { runStackDiscovery } from '../../source/systems/find/stack-discovery.ts';
import { details, fakeEngine } from '../helpers/fake-engine.ts';
import { createTestFolder } from '../helpers/temporary-folder.ts';
import { labelled } from '../platform/containers.ts';
import { errorWith } from '../platform/error-with.ts';
import { allowFile } from '../trust/allow-file.ts';

let root: string;
let warnings: string[] = [];
const here = (name = '') => join(root, 'here', name);
const otherFolder = (name = '') => join(root, 'elsewhere', name);
redirectWarnings((text) => warnings.push(text));

beforeEach(() => {
  root = createTestFolder();
  for (const folder of [here(), otherFolder()]) mkdirSync(folder);
  vi.spyOn(process, 'cwd').mockReturnValue(here());
  warnings = [];
});
afterEach(() => {
  vi.restoreAllMocks();
  vi.unstubAllEnvs();
});

const folderLabel = 'com.docker.compose.project.working_dir';
function redis(service: string, project: string, labels: Record<string, string>): ContainerDetails {
  const base = details(service);
  return { ...base, argv: ['redis-server'], ...labelled(labels), container: { ...base.container, project } };
}
const shipped = (service = 'redis1') =>
  redis(service, 'paws', { [folderLabel]: otherFolder(), 'paws-top.system': 'redis', 'paws-top.context': 'x' });
/** Discovers the stack, omitting members that the shipped compose file expects but that have no container. */
async function discoverStack(project: string, ...all: ContainerDetails[]) {
  const { topology, access } = await runStackDiscovery(await fakeEngine(all).connect(), all, { project });
  const missing = topology.containers.filter(({ state }) => state === 'missing').map(({ name }) => name);
  return { topology, access: access.filter(({ member }) => !missing.includes(member.container)) };
}

describe('.paws-top.yaml in the current directory', () => {
  test('applies to the included stack and overrides a file in the package', async () => {
    writeFileSync(otherFolder('.paws-top.yaml'), 'app: http://old/\nservices: { redis1: none, redis2: none }');
    vi.stubEnv('XDG_STATE_HOME', here('state'));
    await allowFile(otherFolder('.paws-top.yaml'));
    writeFileSync(here('.paws-top.yaml'), 'services: { redis1: { password: mine } }');
    const { access } = await discoverStack('paws', shipped(), shipped('redis2'));
    expect(access.map(({ member, credentials }) => [member.name, credentials.password])).toEqual([['redis1', 'mine']]);
    expect(warnings).toEqual([]);
    const file = await loadStackProjectFile([shipped()], undefined, undefined, ['app']);
    expect(file?.apps).toEqual([{ url: 'http://old/' }]);
  });

  test.each([
    ['another stack is monitored', () => [redis('cache', 'paws', { [folderLabel]: otherFolder() })]],
    ['it belongs to another running stack', () => [shipped(), redis('cache', 'shop', { [folderLabel]: here() })]],
  ])('is ignored with a warning when %s', async (_, containers) => {
    writeFileSync(here('.paws-top.yaml'), 'etcd: ["127.0.0.1:1"]');
    expect((await discoverStack('paws', ...containers())).access).toHaveLength(1);
    expect(warnings).toEqual([expect.stringContaining(`${here('.paws-top.yaml')} is ignored`)]);
  });

  test('an unknown service or receiver is reported once, and does not stop the monitoring', async () => {
    writeFileSync(here('.paws-top.yaml'), 'notify: { slak: $UNSET }\nservices:\n  other: none\n  othre: none');
    for (const _ of [1, 2]) expect((await discoverStack('paws', shipped(), shipped('other'))).access).toHaveLength(1);
    expect(warnings).toEqual([
      expect.stringMatching(/line 1: .*"slak".*did you mean "slack"/),
      expect.stringMatching(/line 4: .*"othre".*"other"\?/),
    ]);
  });

  test('init writes it for the included stack, but never inside the package', async () => {
    const { topology } = await discoverStack('paws', shipped());
    const { path, text } = generateProjectFile(topology, [shipped()]);
    expect(path).toBe(here('.paws-top.yaml'));
    expect(text).toContain(`$schema=${join(shippedComposeDir(), 'schemas/paws-top.schema.json')}\n`);
    vi.spyOn(process, 'cwd').mockReturnValue(shippedComposeDir());
    expect(() => generateProjectFile(topology, [shipped()])).toThrow(errorWith('precondition.inside-package'));
  });
});

describe('.env in the current directory', () => {
  const read = (content: string | Buffer) => {
    writeFileSync(here('.env'), content);
    return readShippedSettings(here(), {});
  };

  test("provides the included stack's settings and ignores an application's variables", async () => {
    const text = 'COMPOSE_PROJECT_NAME=shop\nnot a variable\nPG=15432\nA="open\nexport PAWS_POSTGRES1_PORT=$PG\n';
    expect(await read(text)).toEqual({ PAWS_POSTGRES1_PORT: '15432' });
    expect(await read(`${text}PAWS_PROJECT=`.replaceAll('\n', '\r\n'))).toEqual({ PAWS_POSTGRES1_PORT: '15432' });
    expect(warnings).toEqual([]);
  });

  test('a file in UTF-16 is ignored with a warning', async () => {
    expect(await read(Buffer.from('\uFEFFPAWS_POSTGRES1_PORT=15432\n', 'utf16le'))).toEqual({});
    expect(warnings).toEqual([expect.stringMatching(/\.env, line 1: .*UTF-8.*ignored/)]);
  });

  test('a misspelt setting and a command are reported, without their values', async () => {
    expect(await read('PAWS_POSTGRES_PORT=15432\nPAWS_NOTIFY_COMMAND=hunter2\nPAWS_PROJECT hunter2\n')).toEqual({});
    expect(warnings).toEqual([
      expect.stringMatching(/line 1: PAWS_POSTGRES_PORT .*did you mean PAWS_POSTGRES1_PORT/),
      expect.stringMatching(/line 2: PAWS_NOTIFY_COMMAND is ignored/),
      expect.stringMatching(/line 3: PAWS_PROJECT is ignored/),
    ]);
    expect(warnings.join()).not.toContain('hunter2');
  });

  test.each(['PAWS_APP_PASSWORD', 'PAWS_ETCD_PASSWORD'])("a copy of %s does not replace the stack's", async (name) => {
    expect(await read(`${name}=hunter2\nPAWS_SUBNET_PREFIX=10.9\n`)).toEqual({ PAWS_SUBNET_PREFIX: '10.9' });
    expect(warnings).toEqual([expect.stringContaining(`line 1: ${name} is ignored`)]);
  });

  test("every setting in the package's file is accepted", async () => {
    expect(await read(readFileSync(join(shippedComposeDir(), '.env')))).toEqual(
      await readShippedSettings(shippedComposeDir(), {}),
    );
    expect(warnings).toEqual([]);
  });

  test("the package's own file has only known settings", async () => {
    expect(await readShippedSettings(shippedComposeDir(), {})).toMatchObject({ PAWS_PROJECT: 'paws' });
    expect(warnings).toEqual([]);
  });

  test('a directory, an oversized file and variables that double on every line do no harm', async () => {
    mkdirSync(otherFolder('.env'));
    expect(await readShippedSettings(otherFolder(), {})).toEqual({});
    expect(await read(`A=x\n${'A=$A$A\n'.repeat(60)}PAWS_PROJECT=$A`)).toEqual({});
    truncateSync(here('.env'), 100e6);
    expect(await readShippedSettings(here(), {})).toEqual({});
    expect(warnings.at(-1)).toMatch(/too large/);
  });
});

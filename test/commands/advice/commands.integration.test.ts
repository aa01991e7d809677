import { spawnSync } from 'node:child_process';
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, test } from 'vitest';
import { adviseOnLogicalSlots } from '../../../source/systems/patroni/diagnosis/replication.ts';
import { startPostgres } from '../../helpers/postgres-server.ts';
import { freePort } from '../../helpers/programs.ts';
import { createTestFolder } from '../../helpers/temporary-folder.ts';
import { installServers, startEtcd, startRedis } from './servers.ts';

// Runs the commands suggested by the doctor and the verdict against the real programs; none may cause a usage error.
// Whether they fix the problem is tested on a live stack, in doctor/follow-advice.e2e.test.ts.

beforeAll(installServers, 900_000);

const root = join(import.meta.dirname, '..', '..', '..', 'source');
/** Source lines, without comments and without the texts that explain why a check matters or how it works. */
const lines = globSync(join(root, '{systems,doctor}/**/*.ts'))
  .flatMap((file) => readFileSync(file, 'utf8').split('\n'))
  .filter((line) => !/^\s*(\/\/|\/?\*|why: '|literal:)|\bhow(:| =) /.test(line));

const placeholders: Readonly<Record<string, string>> = {
  CLUSTER: 'shop',
  NAME: 'shop',
  MEMBER: 'db1',
  ID: 'abc',
  URL: `http://127.0.0.1:${await freePort()}`,
  ADDRESS: '127.0.0.1',
  NUMBER: '1',
  PASSWORD: 'secret',
};

function commandsLike(pattern: RegExp): readonly string[] {
  const found = [...new Set(lines.flatMap((line) => line.match(pattern) ?? []))];
  expect(found).not.toEqual([]);
  return found.map((command) =>
    command
      .replace(/\$\{quoteLiteral\(\w+\)\}/g, "'1'")
      .replace(/(?<=^SENTINEL SET )\$\{[^}]*\}/, 'NAME')
      .replace(/\$\{[^}]*\}|…/g, '1')
      .replace(/\b[A-Z]+\b/g, (word) => placeholders[word] ?? word),
  );
}

function outputOf(command: string, env: Readonly<Record<string, string>> = {}): string {
  const { stdout, stderr, error } = spawnSync('sh', ['-c', command], {
    encoding: 'utf8',
    input: '',
    timeout: 60_000,
    env: { PATH: '/usr/bin:/bin', ...env },
  });
  if (error !== undefined) throw error;
  return stdout + stderr;
}

/** Matches options, placeholders, settings and interpolations; a plain lower-case token ends the command. */
const argument = String.raw`(?: (?:(?:--[\w-]+|[\w.$\{\}]+)=[\w$\{\}…]+|--[\w-]+|[A-Z]+\b|\$\{[^}]*\}))*`;

test('patronictl accepts every command', async () => {
  const folder = createTestFolder({
    'patronictl.yaml': `{ scope: shop, etcd3: { hosts: "127.0.0.1:${await startEtcd(null)}" } }`,
  });
  const known = outputOf('patronictl --help').match(/(?<=^ {2})[a-z][\w-]+/gm) ?? [];
  const literal = commandsLike(new RegExp(`(?<!of )patronictl (?:${known.join('|')})\\b${argument}`, 'g'));
  const computed = adviseOnLogicalSlots(['cdc', 'audit'], []).match(/^patronictl .* --set .*/gm) ?? [];
  expect(computed).toHaveLength(1);
  for (const command of [...literal, ...computed]) {
    expect
      .soft(outputOf(command, { PATRONICTL_CONFIG_FILE: join(folder, 'patronictl.yaml') }), command)
      .not.toMatch(/^Usage:/m);
  }
});

test('etcdctl accepts every command', async () => {
  const env = { ETCDCTL_ENDPOINTS: `127.0.0.1:${await startEtcd(null)}` };
  const commands = commandsLike(new RegExp(`etcdctl member \\w+${argument}`, 'g'));
  // Adding a member that never starts costs the quorum, so it comes last.
  for (const command of commands.toSorted((a, b) => Number(a.includes('add')) - Number(b.includes('add')))) {
    expect.soft(outputOf(command, env), command).toMatch(/member not found|added to cluster|started/);
  }
});

test('Redis and Sentinel accept every command', async () => {
  const login = { username: null, password: 'secret' };
  const ports = await startRedis({ node: login, sentinel: login, hasTls: false, masterHost: '127.0.0.1' });
  const reply = (port: number, command: string) =>
    outputOf(`redis-cli -p ${port} ${command}`, { REDISCLI_AUTH: 'secret' });
  for (const command of commandsLike(/(?<!what |SENTINEL )CONFIG (SET [\w-]+ ("[^"]*"|\w+)|REWRITE)/g)) {
    expect.soft(reply(ports.replica, command), command).toBe('OK\n');
  }
  for (const command of commandsLike(
    /SENTINEL (CONFIG SET [\w-]+ \w+|RESET( NAME)?(?! \$)|SET \$\{[^}]*\}( [a-z-]+ (\d+|\$\{\w+\}|…))+)(?=[ ,.\\])/g,
  )) {
    expect.soft(reply(ports.sentinel, command), command).toMatch(/^(OK|1)\n$/);
  }
});

test('PostgreSQL accepts every statement', async ({ onTestFinished }) => {
  const server = await startPostgres();
  onTestFinished(server.stop);
  for (const statement of commandsLike(/(?<=: |\\n)select .*(?=['`][,;]?$)/g))
    await server.query(`explain ${statement}`);
});

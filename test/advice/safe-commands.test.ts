/** Checks that a suggested command is safe to paste: in every template of the source, and in real advice. */
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { parseAst } from 'vitest/node';
import { adviseOnFailure } from '../../source/model/member-reasons.ts';
import { etcdRiskyFixes } from '../../source/systems/advice/risky-fixes/etcd.ts';
import { patroniRiskyFixes } from '../../source/systems/advice/risky-fixes/patroni.ts';
import { postgresRiskyFixes } from '../../source/systems/advice/risky-fixes/postgres.ts';
import { redisRiskyFixes } from '../../source/systems/advice/risky-fixes/redis.ts';
import { findCommands } from '../../source/text/commands.ts';
import { wrapAdvice } from '../../source/text/plain-table.ts';
import { hostileNames, paste } from '../helpers/pasted.ts';

/** These values need no quotes. */
const safeValues: Readonly<Record<string, readonly string[]>> = {
  // Our own text, numbers, and values that are already quoted or checked.
  'changes/snapshots/before-start.ts': ["paths.map(quoteBytes).join(' ')"],
  'changes/snapshots/copy.ts': ['stageOf(source)', 'fetched'],
  'changes/snapshots/memory.ts': ['stageOf(memory)', 'folder'],
  'changes/snapshots/mirror.ts': ['user', 'group', 'folder', "(mode & 0o7777).toString(8).padStart(5, '0')"],
  'changes/snapshots/store.ts': ['newFolder', 'oldFolder', 'root', 'path'],
  'changes/snapshots/tools.ts': ['spareImage'],
  'platform/commands/ssh-preset.ts': ['program'],
  'platform/docker/setup/setup-advice.ts': ['start', 'thenStart(start)', "thenStart('sudo rc-service docker start')"],
  'platform/kubernetes/faults/partition.ts': ['installedFile'],
  'systems/advice/client-errors/redis.ts': ['rule'],
  'systems/advice/risky-fixes/redis.ts': [
    'target?.address',
    'source.address',
    "address?.replace(':', ' ') ?? 'ADDRESS PORT'",
    'quorum',
  ],
  'systems/patroni/diagnosis/replication.ts': ["flags.join(' ')"],
  'systems/redis/actions/end-session.ts': ['input'],
  'systems/redis/sentinel/diagnosis/votes.ts': ['majority'],
  'systems/redis/shards.ts': ['sanitizeLine(id)', 'id', 'findIp(entry.peer)', 'readOwnPort(entry.peer)'],
  'ui/connections/browser.ts': ['portNumber'],
  // Text that only mentions a command.
  'changes/compose/describe.ts': ['formatNames(synced)'],
  'commands/stack/up-observe.ts': ['address', 'metricsPort'],
  'platform/compose/project/advice.ts': ['alternative'],
  'platform/docker/swarm/nodes.ts': ['subcommand'],
  'systems/redis/scale-down.ts': ['to.name', 'master'],
  'systems/redis/sentinel/diagnosis/host-names.ts': ['name', 'hostOfAddress(named.address)'],
  'systems/redis/diagnosis/data.ts': ['setting'],
  'systems/redis/sentinel/peers.ts': ['twins[0]?.status?.myId', 'formatList([...addresses])'],
};

type Node = {
  readonly type?: string;
  readonly start: number;
  readonly end: number;
  readonly tag?: { readonly name?: string };
  readonly quasi?: Node;
  readonly quasis?: readonly { readonly value: { readonly cooked: string } }[];
  readonly expressions?: readonly Node[];
};

const programs =
  /\b(?:paws-top|docker|podman|kubectl|patronictl|etcdctl|redis-cli|psql|chmod|chown|SENTINEL|REPLICAOF) /g;
const quotingCall = /^(?:shell`|(?:quoteFor\w+|joinShellWords|formatPath)\()/;
const isSql = /^(?!ACL|CLIENT|CLUSTER|CONFIG|SENTINEL|REPLICAOF)/;

/** Lists the source of each value that a template puts into a shell or Redis command without quoting it. */
function listUnquoted(node: unknown, code: string): readonly string[] {
  if (typeof node !== 'object' || node === null) return [];
  const { type, tag, quasi, quasis = [], expressions = [] } = node as Node;
  if (tag?.name === 'shell') return listUnquoted(quasi?.expressions, code);

  const nested = Object.values(node).flatMap((child) => listUnquoted(child, code));
  if (type !== 'TemplateLiteral') return nested;

  const text = quasis.map(({ value }, index) => (index === 0 ? '' : `<${index - 1}>`) + value.cooked).join('');
  // The colon finds a command in the middle of a sentence too.
  const commands = text.replace(programs, ': $&').split('\n').flatMap(findCommands);
  const checked = commands.filter((command) => command.isShell || !isSql.test(command.text));
  const values = expressions
    .filter((_, index) => checked.some((command) => command.text.includes(`<${index}>`)))
    .map(({ start, end }) => code.slice(start, end));
  return [...values.filter((value) => !quotingCall.test(value)), ...nested];
}

function findInCode(code: string, lang: 'ts' | 'tsx' = 'ts'): readonly string[] {
  // Parsing every file would take seconds.
  const mayHaveCommand = (line: string) =>
    line.includes('${') && findCommands(line.trim().replace(programs, ': $&')).length > 0;
  if (!code.split(/\n|\\n/).some(mayHaveCommand)) return [];
  return [...new Set(listUnquoted(parseAst(code, { lang }), code))];
}

test('no template puts an unquoted value into a command', () => {
  const root = join(import.meta.dirname, '../../source');
  const found = globSync('**/*.{ts,tsx}', { cwd: root })
    .map(
      (file) => [file, findInCode(readFileSync(join(root, file), 'utf8'), file.endsWith('x') ? 'tsx' : 'ts')] as const,
    )
    .filter(([, values]) => values.length > 0);
  expect(Object.fromEntries(found), 'use the tag `shell`, or quoteForRedis').toEqual(safeValues);
});

test.each([
  ['`Read its log: paws-top logs #{name}`', ['name']],
  ['`Maybe docker restart #{name} helps`', ['name']],
  ['`Run: SENTINEL RESET #{name}`', ['name']],
  ['`Start #{name}: #{shell`docker start #{name}`}`', []],
])('the search of %s finds %j', (template, expected) => {
  expect(findInCode(`const fix = ${template.replaceAll('#', '$')};`)).toEqual(expected);
});

const operand = (name: string): readonly string[] => (name.startsWith('-') ? ['--', name] : [name]);

test('at any width, the commands of real advice pass on any name as it is', async () => {
  const samples = await fc.sample(fc.tuple(hostileNames, fc.integer({ min: 10, max: 120 })), { numRuns: 40 });
  const printed = samples.flatMap(([name, columns]) => {
    const data = { container: 'etcd1', service: name, directory: `/${name}` };
    const fixes = [
      adviseOnFailure(name),
      etcdRiskyFixes.forceNewCluster.advise({ member: 'etcd1', start: 'Start it.', hasConfigFile: false, data }).fix,
      patroniRiskyFixes.dropSlot.advise({ name, isActive: false, mayBeOfMember: false }).fix,
      patroniRiskyFixes.forgetCluster.advise({ scope: name, groupOption: [], hasInitializeKey: true, stopped: [] }).fix,
    ];
    const lines = fixes.flatMap((fix) => fix.split('\n')).flatMap((line) => wrapAdvice(line, columns));
    return lines.flatMap(findCommands).map(({ text }) => text);
  });

  const expected = samples.flatMap(([name]) => [
    ['paws-top', 'logs', ...operand(name)],
    ['docker', 'stop', 'etcd1'],
    ['docker', 'cp', `etcd1:/${name}`, 'etcd1-backup'],
    ['docker', 'compose', 'up', '--detach', '--no-deps', ...operand(name)],
    ['patronictl', 'edit-config', '--set', `slots.${name}=null`],
    ['patronictl', 'remove', ...operand(name)],
  ]);
  expect(paste(printed.join('\n'))).toEqual(expected);
});

test('SQL and Redis commands quote a name by their own rules', () => {
  const dropSlot = (name: string) =>
    postgresRiskyFixes.dropSlot.advise({ name, isActive: false, mayBeOfMember: false });
  expect(dropSlot("a'b").fix).toContain("select pg_drop_replication_slot('a''b')");
  expect(dropSlot('a\\\n').fix).toContain(String.raw`select pg_drop_replication_slot(E'a\\\u000a')`);

  const { fix } = redisRiskyFixes.resetSentinels.advise({ masterName: 'a "b"\nFLUSHALL', isMasterUp: true });
  expect(fix.split('\n').slice(1)).toEqual([String.raw`SENTINEL RESET "a \"b\"\x0aFLUSHALL"`]);
});

/** Searches every string of the product for advice that belongs in a table of risky fixes. */
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { parseAst } from 'vitest/node';
import { rowsByCode } from '../../source/base/codes/codes.ts';

const commands = [
  /pg_(?:terminate_backend|cancel_backend|drop_replication_slot|wal_replay_resume|promote)\(/,
  /pg_resetwal|run pg_rewind|--force-rewind|pg_checksums --|pg_ctl (?:promote|stop)|standby promote(?! --dry-run)/,
  /\bdrop (?:not null|constraint|table|database|schema|column|index|role|policy|trigger|subscription)\b/,
  /disable (?:trigger|row level)|rollback prepared|\bdelete from \w|\btruncate table|\bupdate \w+ set\b/,
  /grant all\b|select, insert, update, delete|\bbypassrls|alter role .{1,40} superuser|owner to\b/,
  /connection limit -1|valid until 'infinity'|synchronous_standby_names ?= ?''|auth_method=trust/,
  /(?:--set|--pg|system set) (?:synchronous_\w+|fsync|full_page_writes) ?= ?(?:off|false)|--set slots\.\S+=null/,
  /patronictl (?:failover|reinit|remove)|etcdctl (?:member remove|del|snapshot restore)|--force-new-cluster/,
  /sentinel (?:reset|remove|failover) (?:name|\$)|replicaof no one|shutdown nosave|run:? flush(?:all|db)|cluster reset/,
  /--protected-mode no|check-aof --fix|setuser .{1,40} (?:all|~\*|\+@all|nopass)|policy allkeys|bgsave-error no/,
  /down (?:--volumes|-v)\b|(?:system|volume|container) prune|docker (?:volume )?rm\b|kubectl delete/,
  /up .{0,20}--force-recreate|--renew-anon-volumes|\brm -r|chmod (?:-R )?0?777/,
];
const instructions = [
  /\b(?:empty|delete|remove|wipe|discard) (?:the|its|their) (?:volume|data|pod)s?\b/,
  /\b(?:drop|remove) the slot|\bdelete keys|\bend idle sessions|\bstop the (?:old|former) (?:master|primary|leader)/,
  /\bor promote (?:a|one)\b|(?:use|choose|action) "(?:Rejoin cluster|Reinitialise|Reset Sentinels)"/,
];
const destructive = new RegExp([...commands, ...instructions].map(({ source }) => source).join('|'), 'gi');

/** What these files match is no advice: paws-top runs it itself, or describes what happens. */
const notAdvice: Readonly<Record<string, readonly string[]>> = {
  'changes/compose/calls.ts': ['--renew-anon-volumes'],
  'changes/steps/remove.ts': ['docker rm'],
  'changes/snapshots/copy.ts': ['rm -r'],
  'changes/snapshots/memory.ts': ['rm -r'],
  'changes/snapshots/mirror.ts': ['rm -r'],
  'changes/snapshots/store.ts': ['rm -r'],
  'commands/stack/arguments.ts': ['--renew-anon-volumes'],
  'platform/docker/swarm/remove.ts': ['remove the volumes'],
  'platform/kubernetes/kubernetes.ts': ['DELETE the pod'],
  'platform/ssh/master.ts': ['rm -r'],
  'systems/etcd/actions/rejoin.ts': ['docker rm'],
  'systems/postgres/backup/restore-cleanup.ts': [
    'pg_terminate_backend(',
    'DROP SUBSCRIPTION',
    'DROP DATABASE',
    'DROP ROLE',
  ],
  'systems/postgres/backup/dump-statements.ts': ['OWNER TO'],
  'systems/postgres/backup/restore-search-path.ts': ['UPDATE pg_proc SET'],
  'systems/postgres/backup/restore-sql.ts': [
    'OWNER TO',
    'DROP ROLE',
    'pg_terminate_backend(',
    'DELETE FROM p',
    'UPDATE pg_db_role_setting SET',
  ],
  'systems/postgres/markers.ts': ['owner to'],
  'systems/redis/diagnosis/data.ts': ['discard their data'],
  'systems/redis/operations.ts': ['SENTINEL FAILOVER $'],
  'systems/redis/scale-down.ts': ['SENTINEL FAILOVER $'],
  'systems/redis/sentinel/actions.ts': ['SENTINEL RESET $'],
  'systems/redis/sentinel/operations.ts': ['SENTINEL RESET $', 'SENTINEL RESET NAME'],
};

/** Lists the strings in a syntax tree. `$` stands for each value in a template. */
function listStrings(node: unknown): readonly string[] {
  if (typeof node !== 'object' || node === null) return [];

  const {
    type,
    value,
    quasis = [],
  } = node as { type?: string; value?: unknown; quasis?: { value: { cooked: string } }[] };
  if (type === 'Literal') return typeof value === 'string' ? [value] : [];

  const nested = Object.values(node).flatMap(listStrings);
  return type === 'TemplateLiteral' ? [quasis.map((part) => part.value.cooked).join('$'), ...nested] : nested;
}

function findInCode(code: string, lang: 'ts' | 'tsx' = 'ts'): readonly string[] {
  // Parsing every file would take seconds.
  if (code.replaceAll('\\n', ' ').search(destructive) < 0) return [];

  const matches = listStrings(parseAst(code, { lang })).flatMap((text) => text.match(destructive) ?? []);
  return [...new Set(matches)];
}

test('no string outside the tables advises a destructive step', () => {
  const root = join(import.meta.dirname, '../../source');
  const found = globSync('**/*.{ts,tsx}', { cwd: root })
    .filter((file) => !file.startsWith('systems/advice/risky-fixes/'))
    .map(
      (file) => [file, findInCode(readFileSync(join(root, file), 'utf8'), file.endsWith('x') ? 'tsx' : 'ts')] as const,
    )
    .filter(([, matches]) => matches.length > 0);
  expect(Object.fromEntries(found), 'move the advice to source/systems/advice/risky-fixes/').toEqual(notAdvice);
});

test("no code's general fix is destructive, because it is printed without a precondition", () => {
  expect([...rowsByCode].filter(([, { fix = '' }]) => fix.search(destructive) >= 0)).toEqual([]);
});

test.each([
  'Run: select pg_wal_replay_resume()',
  'Dump the data, or empty the volume.',
  'ALTER TABLE orders ALTER tenant DROP NOT NULL',
  'GRANT SELECT, INSERT, UPDATE, DELETE ON orders TO app',
  'Start over:\\ndocker compose down -v',
])('"%s" is found in a string, but not in a comment', (advice) => {
  expect(findInCode(`const fix = \`${advice}\`;`)).toHaveLength(1);
  expect(findInCode(`// ${advice}`)).toEqual([]);
});

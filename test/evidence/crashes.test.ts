import { expect, test } from 'vitest';
import type { EventInput } from '../../source/base/events.ts';
import type { ClassifiedLog } from '../../source/evidence/classify/classified-log.ts';
import { CrashReader } from '../../source/evidence/classify/crashes.ts';
import { withRestarts } from '../../source/evidence/judge/restarts.ts';
import type { Evidence } from '../../source/model/evidence.ts';
import { createEventLog } from '../../source/monitor/event-log.ts';
import { details } from '../helpers/fake-engine.ts';
import { primary, snapshotOf } from '../systems/postgres/servers.ts';

const hangUp = 'LOG:  server process (PID 80) was terminated by signal 1: Hangup';
const reset = '[1] LOG:  all server processes terminated; reinitializing';
const unclean = '[90] LOG:  database system was not properly shut down; automatic recovery in progress';

test.each([
  ['an orphan', [`[1] ${hangUp}`, reset, unclean], ['orphan']],
  [
    'an orphan of PostgreSQL 18',
    ['[1] LOG:  untracked child process (PID 8) was terminated by signal 9: Killed', reset],
    ['orphan'],
  ],
  ['a server under an init process', [`[7] ${hangUp}`, reset], ['process']],
  ['a session', [`[1] ${hangUp}`, '[1] DETAIL:  Failed process was running: select 1', reset], ['process']],
  ['a killed process', ['[1] LOG:  server process (PID 8) was terminated by signal 9: Killed', reset], ['process']],
  ['a killed container', [unclean], ['server']],
  ['an immediate shutdown', ['[1] LOG:  database system is shut down', unclean], ['server']],
  ['a restored snapshot', ['[9] LOG:  shutting down', '[1] LOG:  database system is shut down', unclean], []],
  [
    'a clean restart',
    ['[1] LOG:  background worker "logical replication launcher" (PID 8) exited with exit code 1'],
    [],
  ],
  ['a statement that quotes the message', [`[8] STATEMENT:  select '${reset}'`], []],
])('the crashes in the log of %s', (_, lines, kinds) => {
  const reader = new CrashReader();
  for (const [at, text] of [...lines, '[1] LOG:  database system is ready to accept connections'].entries())
    reader.read({ at, text: `2026-01-15 21:04:11.000 UTC ${text}` });
  expect(reader.crashes.map(({ kind }) => kind)).toEqual(kinds);
});

const event = { source: 'postgres', subject: 'db', level: 'bad', text: 'db crashed' } as const;
const crash: EventInput = {
  ...event,
  at: 1_000,
  code: 'postgres.crashed',
  mark: 'cause',
  recovery: { at: 1_300, wasOutage: true },
};

test('a crash between two polls is an incident', () => {
  const log = createEventLog();
  log.add([crash], 2_000);
  expect(log.incidents).toMatchObject([{ from: 1_000, to: 1_300, outageMs: 300, cause: { code: 'postgres.crashed' } }]);
});

test('a crash that a poll has seen explains that incident', () => {
  const log = createEventLog();
  const addVerdict = (at: number, value: string) =>
    log.add([{ ...event, at, code: 'verdict.changed', fact: { topic: 'verdict.postgres', value } }], at);
  addVerdict(1_200, 'down');
  addVerdict(1_500, 'ok');
  log.add([crash], 2_000);
  expect(log.incidents).toMatchObject([{ to: 1_500, cause: { code: 'postgres.crashed' } }]);
});

const restartedAt = 100_000;

test.each([
  ['has failed since', { firstAt: restartedAt, lastAt: 200_000, isOngoing: true }, 200_000, true],
  ['has died under its watcher', { firstAt: restartedAt, lastAt: restartedAt, isOngoing: false }, restartedAt, true],
  ['failed before', { firstAt: 50_000, lastAt: 200_000, isOngoing: true }, 200_000, false],
  ['got over it', { firstAt: restartedAt, lastAt: restartedAt, isOngoing: false }, 200_000, false],
  [
    'has lost its tables',
    { kind: 'missing-object', firstAt: 100_500, lastAt: 200_000, isOngoing: true },
    200_000,
    true,
  ],
  [
    'lost a table later',
    { kind: 'missing-object', firstAt: 105_000, lastAt: 200_000, isOngoing: true },
    200_000,
    false,
  ],
  ['began to fail later', { firstAt: 160_000, lastAt: 200_000, isOngoing: true }, 200_000, false],
])("a server's restart and a client that %s", (_, times, lastLineAt, isRelated) => {
  const server = details('db');
  const container = { ...server.container, name: 'paws-db-1', startedAt: restartedAt };
  const log = {
    name: 'api',
    side: 'client',
    details: { ...details('api'), lastStartAt: 0 },
    source: { skewMs: 0, lines: [{ at: lastLineAt }] },
    responses: [{ at: 101_000, served: 1, failed: 0 }],
  } as unknown as ClassifiedLog;
  const evidence = { reasons: [], errors: [{ client: 'api', member: 'db', ...times }] } as unknown as Evidence;
  const input = {
    snapshot: snapshotOf(primary('db')),
    details: [{ ...server, container, lastExitAt: restartedAt }],
    logs: [log],
  };
  expect(withRestarts(evidence, input).restartEffects !== undefined).toBe(isRelated);
});

test.each([
  ['an error', 1, [], true],
  ['a reboot', 255, [], false],
  ["PHP's fatal error", 255, [{ client: 'api', member: 'db', lastAt: restartedAt }], true],
])("a server's restart and a client that has exited after %s", (_, exitCode, errors, isRelated) => {
  const server = details('db');
  const client = details('api', 'exited');
  const log = {
    name: 'api',
    side: 'client',
    details: { ...client, container: { ...client.container, exitCode, finishedAt: restartedAt }, lastStartAt: 0 },
    source: { skewMs: 0, lines: [] },
    responses: [],
  } as unknown as ClassifiedLog;
  const evidence = { reasons: [], errors, links: [{ client: 'api', member: 'db' }] } as unknown as Evidence;
  const container = { ...server.container, name: 'paws-db-1', startedAt: restartedAt };
  const input = {
    snapshot: snapshotOf(primary('db')),
    details: [{ ...server, container, lastExitAt: restartedAt }],
    logs: [log],
  };
  expect(withRestarts(evidence, input).restartEffects !== undefined).toBe(isRelated);
});

const served = { served: 1, failed: 0 };
const failed = { served: 0, failed: 1 };

test.each([
  [
    'had only just started',
    96_000,
    [
      [97_000, served],
      [101_000, failed],
    ],
    0,
    'confirmed',
  ],
  [
    'is rarely asked',
    0,
    [
      [40_000, served],
      [160_000, failed],
    ],
    0,
    'confirmed',
  ],
  ['has logged too much since', 0, [[200_000, failed]], 0, 'unconfirmed'],
  ['has logged too much since, and is connected', 0, [[200_000, failed]], 1, undefined],
  [
    'has served since',
    0,
    [
      [40_000, served],
      [110_000, served],
      [160_000, failed],
    ],
    0,
    undefined,
  ],
  [
    'has never served',
    0,
    [
      [40_000, failed],
      [160_000, failed],
    ],
    0,
    undefined,
  ],
  ['started afterwards', 101_000, [[200_000, failed]], 0, undefined],
] as const)("a server's restart and a web server that %s", (_, lastStartAt, answers, connections, expected) => {
  const server = details('db');
  const container = { ...server.container, name: 'paws-db-1', startedAt: restartedAt };
  const responses = answers.map(([at, counts]) => ({ at, ...counts }));
  const source = { skewMs: 0, lines: responses };
  const log = { name: 'api', side: 'client', details: { ...details('api'), lastStartAt }, source, responses };
  const links = [{ client: 'api', member: 'db', connections, problem: null }];
  const input = {
    snapshot: snapshotOf(primary('db')),
    details: [{ ...server, container, lastExitAt: restartedAt }],
    logs: [log as unknown as ClassifiedLog],
  };
  const [effect] = withRestarts({ reasons: [], links } as unknown as Evidence, input).restartEffects ?? [];
  expect(effect && (effect.isUnconfirmed ? 'unconfirmed' : 'confirmed')).toBe(expected);
});

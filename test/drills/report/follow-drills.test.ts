import { beforeEach, expect, onTestFinished, test } from 'vitest';
import type { EventInput } from '../../../source/base/events.ts';
import { startDrillEventEmitter } from '../../../source/drills/report/follow-drills.ts';
import { saveDrillReport } from '../../../source/drills/report/history.ts';
import { createFaultTracker } from '../../../source/journal/fault-log.ts';
import { openJournal } from '../../../source/journal/journal.ts';
import type { JournalEntry } from '../../../source/systems/contract/drills/types.ts';
import { cascade, notRunReport, patroniLeaderKill } from '../../helpers/drill-reports.ts';
import { entryWith, tempStateEnv } from '../../journal/journal-entries.ts';

let env: NodeJS.ProcessEnv;
let events: EventInput[];
const summaries = () => events.map(({ code, text }) => [code, text]);
const event = (code: string, values: RegExp) => [code, expect.stringMatching(values)];
const journal = () => openJournal({ env, project: 'shop' });
const write = (parts: Partial<JournalEntry>) => journal().write(entryWith({ createdAt: Date.now(), ...parts }));
const ledgers = { id: 'l', what: 'test writes' };
const cleaning = [{ op: 'clean-ledger', name: 'ledger of redis', system: 'redis', run: 'r' }] as const;
const now = () => new Date().toISOString();

beforeEach(() => {
  env = tempStateEnv();
  events = [];
});

/** Starts following the journal. */
function follow(): void {
  const project = () => 'shop';
  const following = startDrillEventEmitter({
    env,
    project,
    log: createFaultTracker(env, project),
    emit: (event) => events.push(event),
    systemOf: (member) => (member.startsWith('redis') ? 'redis' : null),
    intervalMs: 10,
  });
  onTestFinished(() => following.close());
}

test('another process’s drill emits its start, the faults that the engine does not report, and its result', async () => {
  follow();
  await write({ drill: 'redis-master-partition', ...ledgers, undo: cleaning });
  const undo = [{ op: 'clear-network', container: 'c1', name: 'redis1' }] as const;
  await write({ id: 'f', drill: 'redis-master-partition', what: 'partition: redis1', undo });
  await expect
    .poll(() => summaries())
    .toEqual([event('drill.started', /redis-master-partition/), event('drill.fault-injected', /partition.*redis1/)]);
  expect(events[1]).toMatchObject({
    source: 'paws-top',
    system: 'redis',
    subject: 'redis1',
    mark: 'cause',
    by: 'drill redis-master-partition',
  });
  await journal().remove('f');
  await journal().remove('l');
  await saveDrillReport(env, 'shop', { ...patroniLeaderKill, startedAt: now(), endedAt: now() });
  await expect.poll(() => events).toHaveLength(3);
  expect(events[2]).toMatchObject({
    level: 'good',
    code: 'drill.passed',
  });
  expect(events[2]?.text).toMatchSnapshot();
});

test('faults that the engine reports are skipped, and each drill report is emitted once', async () => {
  follow();
  await write({ ...ledgers, undo: cleaning });
  await write({ id: 'k', what: 'kill: redis1', undo: [{ op: 'start', container: 'c1', name: 'redis1' }] });
  await expect.poll(() => summaries()).toEqual([event('drill.started', /patroni-leader-pause/)]);
  await journal().remove('k');
  await journal().remove('l');
  await saveDrillReport(env, 'shop', { ...cascade, startedAt: now(), endedAt: now() });
  await expect.poll(() => events).toHaveLength(2);
  expect(summaries()[1]).toEqual(event('drill.passed', /cascade.*patroni .*27\.1 s.* · redis .*3\.3 s/));
  await saveDrillReport(env, 'shop', { ...notRunReport, startedAt: now(), endedAt: now() });
  await expect.poll(() => events).toHaveLength(3);
  expect(events[2]).toMatchObject({
    level: 'info',
    code: 'drill.not-run',
    text: expect.stringContaining(notRunReport.why),
  });
});

test('another process’s action is marked as a cause until it ends, and this process’s actions are skipped', async () => {
  follow();
  const ownedBy = (pid: number) => ({ drill: 'action', undo: [], owner: { pid, startedAt: 'now' } });
  await write({ id: 'a', what: 'change of profile to minimal', ...ownedBy(process.ppid) });
  await write({ id: 'b', what: 'planned switchover to redis2', ...ownedBy(process.pid) });
  await expect.poll(() => summaries()).toEqual([['action.started', 'change of profile to minimal']]);
  expect(events[0]).toMatchObject({ mark: 'cause', system: null, by: 'action change of profile to minimal' });
  await journal().remove('a');
  await journal().remove('b');
  await expect
    .poll(() => events.slice(1))
    .toMatchObject([{ code: 'action.ended', ends: 'change of profile to minimal' }]);
  expect(events[1]).not.toHaveProperty('mark');
});

test('journal entries from before the start are ignored', async () => {
  await write({ createdAt: Date.now() - 60_000, ...ledgers, undo: cleaning });
  follow();
  await write({ id: 'n', drill: 'cascade', ...{ what: ledgers.what }, undo: cleaning });
  await expect.poll(() => summaries()).toEqual([event('drill.started', /cascade/)]);
});

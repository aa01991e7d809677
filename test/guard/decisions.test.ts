/** The guard's answer for given fates of the members' data. */
import { afterEach, expect, test, vi } from 'vitest';
import { guardChanges } from '../../source/guard/guard.ts';
import type { ContainerChange, ContainerData, DataFate, MemberData, StackChange } from '../../source/model/guard.ts';
import type { StackState } from '../../source/model/view.ts';
import { etcdDataRules } from '../../source/systems/etcd/data.ts';
import { postgresDataRules } from '../../source/systems/postgres/data.ts';
import { redisDataRules } from '../../source/systems/redis/data.ts';
import { systems } from '../../source/systems/systems.ts';

afterEach(() => void vi.restoreAllMocks());

const kept: DataFate = { outcome: 'kept' };
const lost: DataFate = { outcome: 'lost', why: 'it is in a tmpfs', keepsFiles: false };
const unknown: DataFate = { outcome: 'unknown', why: 'its mounts are unknown' };

function toData(fate: DataFate, more: Partial<MemberData> = {}): MemberData {
  const fates = { stop: fate, restart: fate, recreate: fate, remove: fate };
  return { fates, isSavedPeriodically: false, isCache: false, ...more };
}

function toContainer(name: string, more: Partial<ContainerData>): ContainerData {
  return { name, isRunning: true, isRemovedOnStop: false, unit: name, data: {}, ...more };
}

type Member = Partial<ContainerData> & {
  readonly fate?: DataFate;
  readonly isSilent?: true;
  readonly isUninspected?: true;
};
type Change = Partial<ContainerChange> & Pick<ContainerChange, 'container'>;

/** The member `a` leads. A change is a restart by default. */
function ask(
  members: Record<string, Member>,
  changes: readonly Change[],
  more: Partial<StackChange> = {},
  system = 'postgres',
) {
  const entries = Object.entries(members);
  const rows = entries.map(([name, { isSilent }]) => ({
    name,
    container: name,
    role: 'replica',
    reading: isSilent ? 'failed' : 'ok',
  }));
  const report = { members: rows, leader: 'a', hasAutomaticFailover: false, quorum: { needed: 0 } };
  const state = { report: { [system]: report }, snapshot: {} } as unknown as StackState;
  const inspected = entries.filter(([, { isUninspected }]) => !isUninspected);
  const storage = inspected.map(([name, member]) => [
    name,
    toContainer(name, { data: { [system]: toData(member.fate ?? kept) }, ...member }),
  ]);
  const containers = changes.map((change): ContainerChange => ({ disruption: 'restart', ...change }));
  return guardChanges([{ containers, ...more }], state, Object.fromEntries(storage));
}

function summarize({ dangers, warnings }: ReturnType<typeof guardChanges>): string {
  return (
    [
      ...dangers.map(({ harm, isDoubt }) => (isDoubt ? `doubt of ${harm}` : harm)),
      ...warnings.map(() => 'warning'),
    ].join(' ') || 'safe'
  );
}

const a = { container: 'a' };
const b = { container: 'b' };
const volatile = { fate: lost };
const silent = { isSilent: true } as const;
const switchover = { switchesOverFirst: true };
const tolerate = (count: number) => vi.spyOn(systems.postgres, 'canLose').mockReturnValue(count);

test.each<[string, Record<string, Member>, Change[], Partial<StackChange>, string]>([
  ['a restart of a volatile replica', { a: {}, b: volatile }, [b], {}, 'doubt of data-loss'],
  ['a removal of such a replica', { a: {}, b: volatile }, [{ ...b, disruption: 'remove' }], {}, 'warning'],
  [
    'a removal of a replica whose fate is unknown',
    { a: {}, b: { fate: unknown } },
    [{ ...b, disruption: 'remove' }],
    {},
    'safe',
  ],
  [
    'a removal of such a leader',
    { a: { fate: unknown }, b: {} },
    [{ ...a, disruption: 'remove' }],
    {},
    'doubt of data-loss',
  ],
  ['the same without an answer from the leader', { a: silent, b: volatile }, [b], {}, 'data-loss'],
  ['a wipe of a replica', { a: {}, b: {} }, [{ ...b, disruption: 'wipe' }], {}, 'safe'],
  ['a wipe of the leader', { a: {}, b: {} }, [{ ...a, disruption: 'wipe' }], {}, 'data-loss'],
  ['a switchover from a volatile leader', { a: volatile, b: {} }, [a], switchover, 'doubt of data-loss'],
  ['the same to a silent replica', { a: volatile, b: silent }, [a], switchover, 'data-loss'],
  [
    'a stop of a leader that was not inspected',
    { a: { isUninspected: true }, b: {} },
    [{ ...a, disruption: 'stop' }],
    {},
    'doubt of data-loss',
  ],
  [
    'a restart of a silent leader that has no container',
    { a: { ...silent, isUninspected: true }, b: {} },
    [a],
    {},
    'safe',
  ],
  ['a restart of a leader whose data is not listed', { a: { data: {} } }, [a], {}, 'doubt of data-loss'],
  ['a restart of a silent, volatile leader', { a: { ...volatile, ...silent } }, [a], {}, 'data-loss'],
  ['the same if it has stopped', { a: { ...volatile, ...silent, isRunning: false } }, [a], {}, 'safe'],
  [
    'a pause and a restart of a volatile leader',
    { a: volatile },
    [{ ...a, disruption: 'suspend' }, a],
    {},
    'data-loss',
  ],
  ['a restart with a doubt about a volatile leader', { a: volatile }, [{ ...a, doubt: 'a script' }], {}, 'data-loss'],
  ["a restart of the leader's neighbour", { a: { ...volatile, unit: 'b' }, b: {} }, [b], {}, 'data-loss'],
  [
    "a removal of the leader's neighbour",
    { a: { ...volatile, unit: 'b' }, b: {} },
    [{ ...b, disruption: 'remove' }],
    {},
    'data-loss',
  ],
  [
    "a stop of the leader's neighbour",
    { a: { ...volatile, unit: 'b' }, b: {} },
    [{ ...b, disruption: 'stop' }],
    {},
    'safe',
  ],
  [
    'a stop of a container with --rm',
    { a: { isRemovedOnStop: true } },
    [{ ...a, disruption: 'stop' }],
    {},
    'data-loss',
  ],
  ['a restart of such a container', { a: { isRemovedOnStop: true } }, [a], {}, 'safe'],
  ['a restart of an unknown container', { a: {} }, [{ container: 'gone' }], {}, 'safe'],
])('%s', (_, members, changes, more, expected) => {
  tolerate(1);
  expect(summarize(ask(members, changes, more))).toBe(expected);
});

test('a switchover needs a tolerance, and no second member that could lead without its data', () => {
  tolerate(0);
  expect(summarize(ask({ a: volatile, b: {} }, [a], switchover))).toBe('data-loss');
  tolerate(2);
  expect(summarize(ask({ a: volatile, b: volatile, c: {} }, [a, b], switchover))).toBe('data-loss data-loss');
});

test('a leader that steps down without its data still needs a replica that answers', () => {
  vi.spyOn(systems.patroni, 'canLose').mockReturnValue(1);
  expect(summarize(ask({ a: volatile, b: {} }, [a], {}, 'patroni'))).toBe('warning');
  expect(summarize(ask({ a: volatile, b: silent }, [a], {}, 'patroni'))).toBe('data-loss');
});

test.each<[string, DataFate, Partial<ContainerChange>, string]>([
  ['keeps its files', { ...lost, keepsFiles: true }, {}, 'warning'],
  ['loses them', lost, {}, 'data-loss'],
  ['gets another volume', kept, { remounts: [{ path: '/data', from: 'a', to: 'b' }] }, 'data-loss'],
  ['is removed', lost, { disruption: 'remove' }, 'warning'],
])('a replica that needs its files to rejoin, and %s', (_, fate, change, expected) => {
  vi.spyOn(postgresDataRules, 'refills').mockImplementation((_report, keepsFiles) => (keepsFiles ? 'yes' : 'no'));
  expect(summarize(ask({ a: {}, b: { fate } }, [{ ...b, ...change }]))).toBe(expected);
});

test('a replica may become the leader if any of several sources is changed', () => {
  vi.spyOn(redisDataRules, 'sources').mockReturnValue(['a', 'c']);
  vi.spyOn(redisDataRules, 'copies').mockReturnValue(['b']);
  const members = { a: {}, b: volatile, c: silent };
  expect(summarize(ask(members, [b], {}, 'redis'))).toBe('warning');
  expect(summarize(ask(members, [a, b], {}, 'redis'))).toBe('data-loss');
});

test('a fix is marked', () => {
  expect(ask({ a: volatile }, [a]).dangers).toEqual([{ harm: 'data-loss', text: expect.stringContaining('tmpfs') }]);
  expect(ask({ a: { fate: { ...lost, fix: 'edit it' } } }, [a]).dangers).toMatchObject([{ hasFix: true }]);
});

test('a lost leader is named with the replicas that could not take over in time', () => {
  tolerate(0);
  const [danger] = ask({ a: volatile, spare: {}, absent: silent }, [a]).dangers;
  expect(danger?.text).toContain('spare');
  expect(danger?.text).not.toContain('absent');
});

test.each<[string, Record<string, Member>, string]>([
  ['two intact members', { a: volatile, b: {}, c: {} }, 'warning'],
  ['one intact member', { a: volatile, b: {}, c: { ...silent, ...volatile } }, 'data-loss'],
  ['a member that was not inspected', { a: volatile, b: {}, c: { ...silent, isUninspected: true } }, 'data-loss'],
  [
    'two intact learners',
    { a: volatile, b: {}, c: { ...silent, ...volatile }, learner1: {}, learner2: {} },
    'data-loss',
  ],
  ['its data, and no quorum', { a: {}, b: { ...silent, ...volatile }, c: { ...silent, ...volatile } }, 'safe'],
])('the removal of a voter with %s', (_, members, expected) => {
  vi.spyOn(etcdDataRules, 'quorum').mockReturnValue({ voters: ['a', 'b', 'c'], needed: 0 });
  expect(summarize(ask(members, [{ ...a, disruption: 'remove' }], {}, 'etcd'))).toBe(expected);
});

const cutOff = { ...b, disruption: 'suspend', isCutOff: true } as const;

test.each<[string, boolean | null, Record<string, Member>, Change[], string]>([
  ['a restart of the leader', true, { a: {}, b: {} }, [a], 'split-brain'],
  ['the same with an unknown manager', null, { a: {}, b: {} }, [a], 'doubt of split-brain'],
  ['the same with one of two standbys', true, { a: {}, b: {}, c: {} }, [a, b], 'split-brain'],
  ['the isolation of the only standby', true, { a: {}, b: {} }, [cutOff], 'split-brain'],
  ['the isolation of one of two', true, { a: {}, b: {}, c: {} }, [cutOff], 'safe'],
  ['no leader', true, { b: {} }, [cutOff], 'safe'],
  ['no standby', true, { a: {} }, [a], 'safe'],
])('a manager that may leave two leaders, and %s', (_, leavesTwoLeaders, members, changes, expected) => {
  vi.spyOn(postgresDataRules, 'leavesTwoLeaders').mockReturnValue(leavesTwoLeaders);
  expect(summarize(ask(members, changes))).toBe(expected);
});

const inVolume = (directory: string, fate: DataFate = kept) =>
  toData(fate, { places: [{ directory, mount: '/data' }] });
const hostData = { directory: '/data/a/rabbit@old', hostname: 'old', isGenerated: false };
const move = (from: string) => ({ move: { from, to: '/new' } });

test.each<[string, Partial<ContainerData>, Partial<ContainerChange>, string]>([
  ['is paused', { stores: [inVolume('/data', lost)] }, { disruption: 'suspend' }, 'safe'],
  ['is wiped', { stores: [inVolume('/data', lost)] }, { disruption: 'wipe' }, 'safe'],
  ['loses a directory of an unknown place', { stores: [toData(lost)] }, {}, 'warning'],
  [
    'keeps a directory of an unknown place',
    { stores: [toData(kept)] },
    { remounts: [{ path: '/data', from: 'a', to: 'b' }] },
    'data-loss',
  ],
  [
    'moves its directory, beside a volatile one',
    { stores: [inVolume('/data/a'), inVolume('/data', lost)] },
    move('/data/a'),
    'data-loss',
  ],
  ['moves another directory', { stores: [inVolume('/data/a')] }, move('/other'), 'safe'],
  ['gets an unknown host name', { hostData }, {}, 'safe'],
  ['gets another host name', { hostData }, { hostname: 'new' }, 'data-loss'],
  [
    'gets another host name, beside an unknown place',
    { hostData, stores: [toData(kept)] },
    { hostname: 'new' },
    'data-loss',
  ],
])('another program that %s', (_, data, change, expected) => {
  const containers: ContainerChange[] = [{ container: 'mq', disruption: 'recreate', ...change }];
  expect(summarize(guardChanges([{ containers }], null, { mq: toContainer('mq', data) }))).toBe(expected);
});

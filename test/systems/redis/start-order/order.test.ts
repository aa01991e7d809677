import { describe, expect, test } from 'vitest';
import { readPosition } from '../../../../source/systems/redis/snapshot-keys.ts';
import { readHistory } from '../../../../source/systems/redis/start-order/history.ts';
import type { NodeFacts, StoredData } from '../../../../source/systems/redis/start-order/newest.ts';
import { orderGroup, type SentinelFacts } from '../../../../source/systems/redis/start-order/order.ts';
import { parseMonitoredMasters } from '../../../../source/systems/redis/start-order/read.ts';

const seconds = (count: number) => count * 1_000;
const log = (at: number): StoredData => ({
  hasKeys: true,
  isAppendOnly: true,
  modifiedAt: seconds(at),
  loggedAt: seconds(at),
  position: null,
});
const snapshot = (at: number, id: string, offset: number): StoredData => ({
  ...log(at),
  isAppendOnly: false,
  loggedAt: null,
  position: { id, offset },
});
const led = (more: object = {}) =>
  ({ kind: 'led', since: 0, promotedAt: null, isMaster: true, emptyAt: null, ...more }) as const;
const promoted = (at: number) => led({ since: seconds(at), promotedAt: seconds(at) });
const copied = { kind: 'copied', at: seconds(1) } as const;
const running = { state: 'running', isStarted: false } as const;
const removed = { run: null, history: null };
const crashed = { run: { startedAt: 0, endedAt: seconds(100), isCleanExit: false } };

/** By default, r1 is the master of r2 and r3, and all were stopped together. */
function decide(
  changes: Record<string, Partial<NodeFacts>>,
  sentinels: Partial<SentinelFacts>[] = [{}, {}, {}],
  leader = '',
  isIncluded = false,
) {
  const nodes = ['r1', 'r2', 'r3'].map(
    (name): NodeFacts => ({
      name,
      container: name,
      project: null,
      state: 'stopped',
      isStarted: true,
      run: { startedAt: 0, endedAt: seconds(100), isCleanExit: true },
      missingVolume: null,
      startsAsMaster: name === 'r1',
      isRoleSaved: false,
      history: name === 'r1' ? led() : copied,
      data: log(100),
      ...changes[name],
    }),
  );
  const facts = sentinels.map((more, index): SentinelFacts => {
    const name = `s${index + 1}`;
    return {
      name,
      container: name,
      state: 'stopped',
      isStarted: true,
      missingVolume: null,
      master: 'r1',
      epoch: 0,
      ...more,
    };
  });
  return orderGroup({ nodes, sentinels: facts, isIncluded }, leader);
}

function order(...args: Parameters<typeof decide>) {
  const result = decide(...args);
  const stages = result.stages.map(({ containers }) => containers.join(' ')).join(' | ');
  if (result.dangers.length > 0 && stages !== '') return `refused, or else ${stages}`;
  if (result.candidates.length > 0) return `choose ${result.candidates.join(' ')}`;
  if (result.dangers.length > 0) return 'refused';
  if (result.doubts.length > 0) return 'warned';
  return stages;
}

const three = (facts: Partial<SentinelFacts>) => [facts, facts, facts];
const forgotten = three({ epoch: null });
const lost = { ...removed, data: 'missing', missingVolume: 'data' } as const;
const first = (name: string) => expect.stringMatching(new RegExp(`^${name} \\|`));

test('the last master starts first, and the Sentinels last', () => {
  expect(order({ r2: { data: log(50) } })).toBe('r1 | r2 r3 | s1 s2 s3');
});

test('Sentinels start with the master if one of them runs', () => {
  expect(order({}, [running, {}, {}])).toBe('r1 s2 s3 | r2 r3 | ');
});

test.each([
  ['a replica beside its running master', { r1: running }, three(running)],
  ['a first start', { r1: lost, r2: lost, r3: lost }, forgotten],
  ['replication without Sentinels', {}, []],
  [
    'a cache without persistence',
    { r1: { data: 'volatile' }, r2: { data: 'volatile' }, r3: { data: snapshot(1, 'a', 1) } },
    [],
  ],
] as const)('%s needs no order', (_, changes, sentinels) => {
  expect(order(changes, [...sentinels])).toBe('');
});

describe('after a failover', () => {
  const failedOver = { r1: { data: log(50) }, r3: { history: promoted(60) } };

  test.each([
    ['remember it', three({ master: 'r3', epoch: 1 })],
    ['have forgotten it', forgotten],
    ['missed it', [{}, { epoch: null }, { epoch: null }]],
  ])('the promoted node is first, if the Sentinels %s', (_, sentinels) => {
    expect(order(failedOver, sentinels)).toEqual(first('r3'));
  });

  const informed = three({ ...running, master: 'r3', epoch: 1 });
  const successor = { ...running, history: promoted(60) };

  test('the plan watches the return of a former master beside its successor', () => {
    expect(order({ r3: successor }, informed)).toBe('r1');
    expect(order({ r1: { startsAsMaster: false }, r3: successor }, informed)).toBe('');
  });

  test('the user decides about a former master that an earlier start has stopped for its writes', () => {
    const changes = { r1: { history: led({ isMaster: false, isFenced: true }) }, r3: successor };
    expect(order(changes, informed)).toBe('refused, or else  | r1 r2 | ');
    expect(order(changes, informed, 'r3')).toBe(' | r1 r2 | ');
  });

  test('the running master is the first choice against a stopped node with writes, and its replica is none', () => {
    const changes = { r1: { hasConflict: true, data: log(200) }, r3: successor };
    expect(decide(changes, informed).candidates).toEqual(['r3', 'r1']);
  });

  const withoutLogs = { r1: { ...removed, data: log(50) }, r2: removed, r3: removed };

  test('the Sentinels decide if the logs are gone', () => {
    expect(order(withoutLogs, three({ master: 'r3', epoch: 1 }))).toEqual(first('r3'));
  });

  test('the user decides if only the times of files suggest it', () => {
    expect(order(withoutLogs, forgotten)).toBe('choose r1 r2 r3');
    expect(order(withoutLogs, forgotten, 'r3')).toEqual(first('r3'));
  });

  test('the user decides if the former master has run again', () => {
    expect(order({ ...failedOver, r1: { history: led({ since: seconds(200) }) } }, forgotten)).toBe('choose r1 r3');
  });

  test('the promoted node does not start beside a former master that runs', () => {
    expect(order({ ...failedOver, r1: { ...running, data: log(50) } }, forgotten)).toBe('refused');
  });
});

describe('an overridden refusal after two failovers', () => {
  const promotions = { r2: { history: promoted(20), data: log(70) }, r3: { history: promoted(60), data: log(1_000) } };
  const history = { kind: 'copied', at: seconds(61) } as const;

  test('leaves a declared master with a current copy in its role', () => {
    expect(order({ ...promotions, r1: { history, data: log(1_000) } }, forgotten)).toBe('choose r2 r3');
  });

  test('puts the candidate with the latest data before a declared master with an old copy', () => {
    expect(order({ ...promotions, r1: { history, data: log(65) } }, forgotten)).toMatch(/^refused, or else r3 \|/);
  });
});

describe('a recorded conflict, after the containers were removed,', () => {
  const changes = { r1: { ...removed, data: log(200), hasConflict: true }, r2: removed, r3: removed };

  test('is left to the user, and an accepted loss keeps the full copy', () => {
    expect(order({ ...changes, r1: { ...changes.r1, hasConflict: false } }, [])).toBe('');
    expect(order(changes, [])).toBe('refused, or else r2 | r1 r3 | ');
  });

  test.each(['r1', 'r2'])('is ended in stages by the choice of %s', (leader) => {
    expect(order(changes, [], leader)).toEqual(first(leader));
  });
});

describe('a master without its data', () => {
  const rewritten = (at: number): StoredData => ({ ...log(at), loggedAt: null });

  test.each([
    ['a rewrite', { r2: { data: log(100) }, r3: { data: rewritten(200) } }],
    ['a snapshot in another stream', { r2: { data: snapshot(100, 'b', 9) }, r3: { data: snapshot(200, 'a', 1) } }],
  ])('leaves the choice to the user if only %s makes a replica look newer', (_, replicas) => {
    expect(decide({ r1: lost, ...replicas }).candidates).toEqual(['r3', 'r2']);
    // An accepted loss must not let the empty master erase both replicas.
    expect(order({ r1: lost, ...replicas })).toMatch(/^refused, or else r3 \|/);
    expect(order({ r1: lost, ...replicas }, undefined, 'r2')).toEqual(first('r2'));
  });

  test.each([
    ['its role is unknown', { ...lost, startsAsMaster: null }],
    ['it has crashed with an old snapshot', { ...crashed, data: snapshot(10, 'a', 1) }],
  ])('does not lead after an overridden refusal if %s', (_, r1) => {
    const history = { kind: 'copied', at: seconds(50) } as const;
    const replicas = { r2: { data: snapshot(100, 'b', 9), history }, r3: { data: snapshot(200, 'a', 5), history } };
    expect(order({ r1, ...replicas })).toMatch(/^refused, or else r3 \|/);
  });

  const promoted = (at: number) =>
    ({ kind: 'led', since: seconds(at), promotedAt: seconds(at), isMaster: true, emptyAt: null }) as const;

  test.each(['a', 'b'])('is not mistaken for a declared master with a later snapshot in stream %s', (id) => {
    const nodes = {
      r1: { data: snapshot(1000, id, 9000), history: { kind: 'copied', at: seconds(61) } },
      r2: { data: log(70), history: promoted(20) },
      r3: { ...crashed, data: snapshot(100, 'b', 100), history: promoted(60) },
    } as const;
    expect(decide(nodes, []).stages).toEqual([]);
    expect(decide(nodes, []).candidates).toEqual(['r2', 'r3']);
  });

  test.each([
    ['were rewritten', rewritten(1001), log(1000)],
    ['were saved at its shutdown', snapshot(1001, 'a', 5), snapshot(1000, 'b', 900)],
  ])('is no different from an outdated declared master whose files %s last', (_, outdated, latest) => {
    const nodes = {
      r1: { data: outdated, history: { kind: 'copied', at: seconds(21) } },
      r2: { data: log(70), history: promoted(20) },
      r3: { data: latest, history: promoted(60) },
    } as const;
    expect(order(nodes, [])).toMatch(/^refused, or else r3 \|/);
  });

  test('follows a replica whose log shows that it synchronised after the other had stopped', () => {
    const history = { kind: 'copied', at: seconds(199) } as const;
    expect(order({ r1: lost, r3: { data: rewritten(200), history } })).toEqual(first('r3'));
  });

  test('follows one of two replicas that have synchronised together', () => {
    const replica = { data: rewritten(100), history: { kind: 'copied', at: seconds(100) } } as const;
    expect(order({ r1: lost, r2: replica, r3: replica })).toEqual(first('r2'));
  });

  test('leaves the choice to the user if both replicas were rewritten together, as one may have been cut off', () => {
    const replica = { data: rewritten(100), history: { kind: 'copied', at: seconds(10) } } as const;
    expect(decide({ r1: lost, r2: replica, r3: replica }).candidates).toEqual(['r2', 'r3']);
  });

  test('follows the replica with the newest copy', () => {
    expect(order({ r1: lost, r2: { data: log(50) } })).toBe('r3 | r1 r2 | s1 s2 s3');
  });

  test('follows the replica that is further in its stream, whenever it was saved', () => {
    expect(order({ r1: lost, r2: { data: snapshot(90, 'a', 900) }, r3: { data: snapshot(99, 'a', 800) } })).toEqual(
      first('r2'),
    );
  });

  test('must be stopped if it runs already', () => {
    const empty = { history: led({ emptyAt: seconds(200) }), data: { ...log(200), hasKeys: false } };
    expect(order({ r1: { ...running, ...empty } })).toBe('refused');
    expect(order({ r1: empty })).toEqual(first('r2'));
    expect(order({ r1: { ...empty, data: log(210) } })).toBe('choose r1 r2 r3');
  });

  test('is not one whose keys were deleted', () => {
    expect(order({ r1: { data: { ...log(100), hasKeys: false } }, r2: { data: log(50) } })).toEqual(first('r1'));
  });
});

describe('beside the snapshot of a master that crashed', () => {
  const data = snapshot(10, 'a', 100);
  const beside = (replica: Partial<NodeFacts>) =>
    order({ r1: { ...crashed, data }, r2: { data, ...replica }, r3: { data } });

  test('a running replica leads only if it is further', () => {
    expect(beside({ ...running, livePosition: { id: 'a', offset: 200 } })).toBe(' | r1 r3 | s1 s2 s3');
    expect(beside({ ...running, livePosition: { id: 'a', offset: 50 } })).toEqual(first('r1'));
  });

  test('the user decides about a replica that cannot be asked', () => {
    expect(beside({ state: 'suspended' })).toBe('choose r1 r2');
  });
});

test('the user decides if the master was written to after a replica was promoted by hand', () => {
  expect(order({ r3: { history: promoted(60), data: log(60) } }, [])).toBe('choose r1 r3');
});

describe('an append-only file whose commands a rewrite has replaced', () => {
  const rewritten = (at: number): StoredData => ({ ...log(at), loggedAt: null });
  const inStream = (data: StoredData, id: string): StoredData => ({ ...data, position: { id, offset: 1 } });
  const master = inStream(log(50), 'a');
  const withoutLogs = (data: StoredData, sentinels = forgotten) =>
    order({ r1: { ...removed, data: master }, r2: { ...removed, data }, r3: { ...removed, data: master } }, sentinels);

  test('of a replica is left to the user in another stream, and gets a warning in an unknown one', () => {
    expect(withoutLogs(inStream(rewritten(100), 'b'))).toBe('choose r1 r2');
    expect(withoutLogs(rewritten(100))).toBe('warned');
  });

  test('of a replica is harmless if its stream, its age, its log or the Sentinels rule out later writes', () => {
    expect(withoutLogs(inStream(rewritten(100), 'a'))).toEqual(first('r1'));
    expect(withoutLogs(rewritten(50))).toEqual(first('r1'));
    expect(withoutLogs({ ...rewritten(100), hasKeys: false })).toEqual(first('r1'));
    expect(withoutLogs(rewritten(100), three({}))).toEqual(first('r1'));
    expect(order({ r1: { data: log(50) }, r2: { data: rewritten(100) } }, forgotten)).toEqual(first('r1'));
  });

  test('is left to the user if it is newer than the snapshot of a master that crashed', () => {
    const r1 = { ...crashed, data: snapshot(10, 'a', 100) };
    expect(order({ r1, r2: { data: rewritten(90) }, r3: { data: rewritten(10) } })).toBe('choose r1 r2');
  });

  test('of a former master is left to the user if it is newer than the promotion', () => {
    expect(order({ r1: { data: rewritten(90) }, r3: { history: promoted(60) } }, [])).toBe('choose r1 r3');
    expect(order({ r1: { data: rewritten(50) }, r3: { history: promoted(60) } }, [])).toEqual(first('r3'));
  });
});

test("a master that saves nothing copies its replica's append-only file", () => {
  expect(order({ r1: { data: 'volatile' }, r3: { data: snapshot(1, 'a', 1) } }, [])).toEqual(first('r2'));
});

test("a replica's snapshot at its shutdown is no later write", () => {
  const replica = { ...removed, data: snapshot(100, 'a', 1) };
  expect(order({ r1: { ...removed, data: log(50) }, r2: replica, r3: replica }, [])).toBe('');
});

describe('a promoted node that cannot start before its declared master', () => {
  const beside = (declared: Partial<NodeFacts>, data = log(100), leader = '') =>
    order(
      {
        r1: declared,
        r2: { needsDeclaredMaster: true, data },
        r3: { needsDeclaredMaster: true, history: promoted(60), data },
      },
      three({ master: 'r3', epoch: 1 }),
      leader,
    );

  test('is refused if that one has not copied it', () => {
    expect(beside({ data: log(50) })).toBe('refused');
  });

  test('starts if that one is as far in its stream, whenever it stopped', () => {
    const run = { startedAt: 0, endedAt: seconds(70), isCleanExit: true };
    expect(beside({ history: copied, run, data: snapshot(70, 'a', 900) }, snapshot(100, 'a', 900))).toBe('');
  });

  test('is left to the user if that one is behind or has no position, although they stopped together', () => {
    expect(beside({ history: copied, data: snapshot(100, 'a', 800) }, snapshot(100, 'a', 900))).toBe('choose r1');
    expect(beside({ history: copied })).toBe('choose r1');
    expect(beside({ history: copied }, log(100), 'r1')).toEqual(first('r1'));
  });
});

test('a replica does not start ahead of its stopped master, if Sentinels could promote it', () => {
  const changes = { r1: { isStarted: false }, r3: { isStarted: false } };
  expect(order(changes, three(running))).toBe('refused');
  expect(order(changes, three({ isStarted: false }))).toBe('');
});

describe('if no setting, log or Sentinel shows the last master', () => {
  const unread = { ...removed, data: 'unknown' } as const;
  const withFiles = (master: Partial<NodeFacts>, replica: Partial<NodeFacts>, sentinels = forgotten) =>
    order(
      {
        r1: { ...unread, startsAsMaster: null, ...master },
        r2: { ...unread, ...replica },
        r3: { ...unread, ...replica },
      },
      sentinels,
    );

  test.each([
    ['the volumes are empty', {}, {}, forgotten],
    ['the nodes were taken down in step', { likelyData: log(100) }, { likelyData: log(101) }, forgotten],
    ['the replicas are behind', { likelyData: log(100) }, { likelyData: log(50) }, forgotten],
    ['nothing could have promoted a replica', { likelyData: log(50) }, { likelyData: log(100) }, []],
  ])('the plan only warns if %s', (_, master, replica, sentinels) => {
    expect(withFiles(master, replica, sentinels)).toBe('warned');
  });

  test.each([
    ['at the same position', snapshot(100, 'a', 900), 'warned'],
    ['behind in the same stream', snapshot(100, 'a', 800), 'warned'],
    ['ahead in the same stream', snapshot(100, 'a', 950), 'choose r1 r2 r3'],
    ['in another stream', snapshot(100, 'b', 800), 'choose r1 r2 r3'],
  ])('without declared roles, a later snapshot that is %s', (_, likelyData, expected) => {
    expect(withFiles({ likelyData: snapshot(50, 'a', 900) }, { startsAsMaster: null, likelyData })).toBe(expected);
  });

  test('the user decides if the volumes have files in unknown places', () => {
    const mounted = { hasMountedFiles: true };
    expect(withFiles(mounted, mounted)).toBe('choose r1 r2 r3');
    expect(withFiles(mounted, mounted, [])).toBe('warned');
  });

  test('the user decides if only the replicas have files, also without Sentinels', () => {
    expect(withFiles({}, { hasMountedFiles: true }, [])).toBe('refused, or else r2 | r1 r3 | ');
    expect(withFiles({}, { likelyData: log(100) }, [])).toBe('refused, or else r2 | r1 r3 | ');
  });

  test('the user decides if a replica may have later writes', () => {
    expect(withFiles({ likelyData: log(50) }, { likelyData: log(100) })).toBe('choose r1 r2 r3');
    expect(withFiles(crashed, crashed)).toBe('choose r1 r2 r3');
    expect(withFiles(lost, { likelyData: log(100) })).toBe('refused, or else r2 | r1 r3 | s1 s2 s3');
  });
});

describe('on the included stack', () => {
  const orderIncluded = (changes: Record<string, Partial<NodeFacts>>, leader = '') =>
    order(changes, three(running), leader, true);
  const refusing = { ...running, marker: 'diverged', history: led() } as const;
  const diverged = { r1: running, r2: refusing, r3: refusing };

  test('a node that has refused its master leaves the choice to the user', () => {
    expect(orderIncluded({ ...diverged, r3: {} })).toBe('refused, or else  | r3 | ');
  });

  test('a start that would wait for such a node offers the choice, although every container runs', () => {
    const awaited = { ...diverged, r3: { ...refusing, isAwaited: true } };
    expect(orderIncluded(awaited)).toBe('refused, or else  |  | ');
    expect(orderIncluded(awaited, 'r1')).toBe(' |  | ');
    expect(orderIncluded({ r1: running, r2: running, r3: { ...running, isAwaited: true } })).toBe('');
  });

  test('there is no choice once the volumes with the other data are gone', () => {
    expect(orderIncluded({ r1: lost, r2: lost, r3: { ...refusing, isAwaited: true } })).toBe(' | r1 r2 | ');
  });

  test('--leader has a stage although every container runs', () => {
    expect(orderIncluded(diverged)).toBe('');
    expect(orderIncluded(diverged, 'r1')).toBe(' |  | ');
  });

  test('--leader does not depose a master that runs', () => {
    expect(orderIncluded(diverged, 'r2')).toBe('refused');
    expect(orderIncluded({ ...diverged, r1: {} }, 'r2')).toBe(' | r1 | ');
  });

  test('a replica is promoted if the loss of its master is accepted', () => {
    expect(orderIncluded({ r1: { isStarted: false }, r3: { isStarted: false } })).toBe('refused, or else r2 |  | ');
  });
});

test('--leader is refused while the Sentinels could promote a running replica', () => {
  const replicas = { r2: running, r3: running };
  const { dangers, stages } = decide(replicas, [running, running, running], 'r1');
  expect(dangers).toMatchObject([{ harm: 'data-loss', text: expect.stringContaining('docker stop r2 r3') }]);
  expect(stages).toEqual([]);

  expect(decide({}, [running, running, running], 'r1').dangers).toEqual([]);
  expect(decide(replicas, [{}, {}, {}], 'r1').dangers).toEqual([]);
  expect(decide({ r1: running, r2: running }, [running, running, running], 'r1').dangers).toEqual([]);
});

describe('a log', () => {
  const read = (...texts: string[]) =>
    readHistory(
      texts.map((text, at) => ({ at, text })),
      0,
    );
  const sync = '1:S 03 Jan 2027 * MASTER <-> REPLICA sync: Finished with success';
  const promotion = '1:M 03 Jan 2027 * PRIMARY MODE enabled (user request)';
  const start = ['1:M 03 Jan 2027 * Server initialized', '1:M 03 Jan 2027 * Ready to accept connections tcp'];

  test('shows the last of a copy and a promotion', () => {
    expect(read(promotion, sync)).toEqual({ kind: 'copied', at: 1 });
    expect(read(sync, promotion)).toMatchObject({ kind: 'led', promotedAt: 1, isMaster: true });
    expect(read(sync, promotion, '1:S 03 Jan 2027 * Connecting to MASTER')).toMatchObject({
      kind: 'led',
      isMaster: false,
    });
    expect(read('1:S 03 Jan 2027 * Connecting to MASTER')).toBeNull();
  });

  test('shows that paws-top has stopped the writes, until the node gets a role', () => {
    const fenced = '1:S 03 Jan 2027 * REPLICAOF 127.0.0.1:0 enabled (user request)';
    const exit = '1:S 03 Jan 2027 # Redis is now ready to exit, bye bye...';
    expect(read(sync, ...start, fenced, exit)).toMatchObject({ kind: 'led', isMaster: false, isFenced: true });
    for (const later of [start, [promotion], [sync], ['1:S 03 Jan 2027 * REPLICAOF r2:6379 enabled (user request)']])
      expect(read(sync, fenced, ...later)).not.toHaveProperty('isFenced');
  });

  test('shows a start without data', () => {
    expect(read(...start)).toMatchObject({ emptyAt: 1 });
    expect(read(...start.toSpliced(1, 0, '1:M 03 Jan 2027 * DB loaded from disk'))).toMatchObject({ emptyAt: null });
  });
});

test("a Sentinel's file has an epoch only once it was saved", () => {
  const monitor = 'sentinel monitor shop "redis1" 6379 2\n';
  expect(parseMonitoredMasters(monitor)).toEqual([{ host: 'redis1', replicas: [], epoch: null }]);
  const saved = `${monitor}sentinel config-epoch shop 3\nsentinel known-replica shop 10.0.0.2 6379\nsentinel config-epoch other 9`;
  expect(parseMonitoredMasters(saved)).toEqual([{ host: 'redis1', replicas: ['10.0.0.2'], epoch: 3 }]);
});

test.each([
  ['\xc0\x05', 5],
  ['\xc1\x00\x01', 256],
  ['\x0a5000000000', 5_000_000_000],
])("a snapshot's position is read in each encoding", (encoded, offset) => {
  const id = 'ab'.repeat(20);
  const text = `REDIS0012\xfa\x07repl-id\x28${id}\xfa\x0brepl-offset${encoded}\xfa\x08aof-base\xc0\x00\xff12345678`;
  expect(readPosition(Buffer.from(text, 'latin1'))).toEqual({ id, offset });
});

/** The rules by which a node of the included stack chooses its role, on made-up surveys. */
import { join } from 'node:path';
import { execa } from 'execa';
import { expect, test } from 'vitest';

/** The fields are those of compose/redis/survey. */
type Node = {
  kind: string;
  written?: number;
  copied?: number;
  follows?: string;
  since?: number;
  phase?: string;
  gaps?: string;
  isUntouched?: true;
};
type Situation = {
  readonly me: string;
  /** The others are absent. */
  readonly nodes: Readonly<Record<string, Node>>;
  readonly sentinels?: 'absent' | 'silent' | { readonly master: string; readonly epoch: number };
  /** Further variables of compose/redis/start. */
  readonly variables?: string;
};

async function run({ me, nodes, sentinels = 'absent', variables = '' }: Situation, command: string): Promise<string> {
  const lines = ['declare -A kind written copied since is_untouched follows phase gaps run_id sentinel_ids'];
  const presence = [`sentinel-${typeof sentinels === 'string' ? sentinels : 'answers'}`];
  for (const name of ['r1', 'r2', 'r3']) {
    const {
      kind = 'absent',
      written = 0,
      copied = written,
      follows = 'none',
      since = 0,
      phase,
      gaps = 'none',
      isUntouched,
    } = nodes[name] ?? {};
    const fields = { kind, written, copied, follows, since, phase, gaps, is_untouched: isUntouched ? 1 : 0 };
    lines.push(...Object.entries(fields).map(([field, value]) => `${field}[${name}]=${value}`));
    if (name !== me) presence.push(`node-${kind}`);
  }
  lines.push(
    typeof sentinels === 'string'
      ? 'epoch=-1 reported=none sentinel_ids=()'
      : `epoch=${sentinels.epoch} reported=${sentinels.master} sentinel_ids=([s1]=1 [s2]=2)`,
    `me=${me} nodes='r1 r2 r3' sentinels='s1 s2 s3' REDIS_INITIAL_MASTER=r1 presence='${presence.join(' ')}' flags=`,
    `own_written=${nodes[me]?.written ?? 0} own_master=${nodes[me]?.follows ?? 'none'}`,
    'own_role_at=0 own_gaps=',
    `quiet_seconds=3600 is_connected=1 unconfirmed_written= diverged_master= diverged_since=0 ${variables}`,
    'source "$0/decide"; source "$0/gaps"',
    command,
  );
  const folder = join(import.meta.dirname, '../../compose/redis');
  return (await execa('bash', ['-uc', lines.join('\n'), folder])).stdout;
}

const decide = (situation: Situation): Promise<string> =>
  run(situation, 'decide; : "$reason"; ((is_guess)) && target+=" unconfirmed"; echo "$action $target"');

const waiting = (written: number, follows = 'none'): Node => ({ kind: 'waiting', written, follows });
const rewritten = (written: number, copied: number): Node => ({ ...waiting(written, 'r1'), copied });
const running = (copied: number): Node => ({ kind: 'replica', written: 1e17, copied, follows: 'r1' });
/** r1 had its last write at `written`, and became master at 100. */
const master = (phase: string, written: number): Node => ({
  kind: 'master',
  follows: 'r1',
  phase,
  written,
  since: 100,
});
const promoted = (name: string): Node => ({ kind: 'master', follows: name, phase: 'settled' });
const elected = (name: string) => ({ master: name, epoch: 1 });

// The scripts need bash 4, which macOS lacks.
const { stdout: bashVersion } = await execa('bash', ['-c', 'echo $BASH_VERSINFO']);

test.runIf(Number(bashVersion) >= 4).each<[string, Situation, string]>([
  ['a first start', { me: 'r2', nodes: { r1: waiting(0), r2: waiting(0), r3: waiting(0) } }, 'lead r1'],
  [
    'a normal start',
    { me: 'r2', nodes: { r2: waiting(10, 'r2') }, sentinels: elected('r2'), variables: 'quiet_seconds=0' },
    'lead r2',
  ],
  [
    'all nodes without their Sentinels',
    { me: 'r1', nodes: { r1: waiting(10, 'r1'), r2: waiting(11, 'r1'), r3: waiting(5, 'r1') } },
    'lead r1',
  ],
  [
    'a replaced master',
    { me: 'r1', nodes: { r1: waiting(10, 'r1'), r2: promoted('r2') }, sentinels: elected('r2') },
    'join r2',
  ],
  [
    'replicas without their master',
    { me: 'r2', nodes: { r2: waiting(10, 'r1'), r3: waiting(5, 'r1') }, sentinels: elected('r1') },
    'wait r1',
  ],
  [
    'a replica beside an empty master, without the third node',
    { me: 'r2', nodes: { r1: waiting(0), r2: waiting(10, 'r1') }, sentinels: elected('r1') },
    'wait r1',
  ],
  [
    'an empty former master beside a node that is starting',
    { me: 'r1', nodes: { r1: waiting(0, 'r1'), r2: { kind: 'silent' }, r3: waiting(0) }, sentinels: elected('r1') },
    'wait r1',
  ],
  ...(
    [
      ['has a later command', waiting(30, 'r1'), waiting(20, 'r1'), 'lead'],
      ['has synchronised later', rewritten(30, 31), rewritten(20, 21), 'lead'],
      ['was rewritten after the same commands', rewritten(30, 20), waiting(20, 'r1'), 'lead'],
      ['was rewritten, beside an empty one', rewritten(30, 10), waiting(0), 'lead'],
      ['was only rewritten later', rewritten(30, 10), waiting(20, 'r1'), 'wait'],
      ['was rewritten just after the other', rewritten(31, 10), rewritten(30, 10), 'wait'],
      ['synchronised last, and kept running', running(30), waiting(20, 'r1'), 'lead'],
      ['kept running, and may have been cut off', running(10), waiting(20, 'r1'), 'wait'],
    ] as const
  ).map(([title, r2, r3, action]): [string, Situation, string] => [
    `an empty master whose newest replica ${title}`,
    { me: 'r1', nodes: { r1: waiting(0), r2, r3 }, sentinels: elected('r1') },
    `${action} r2`,
  ]),
  ['two empty nodes without the third', { me: 'r1', nodes: { r1: waiting(0), r2: waiting(0) } }, 'wait r1'],
  ['the initial master alone and empty', { me: 'r1', nodes: { r1: waiting(0) } }, 'lead r1 unconfirmed'],
  ['the initial master alone', { me: 'r1', nodes: { r1: waiting(10, 'r1') } }, 'lead r1 unconfirmed'],
  [
    'the same without a network',
    { me: 'r1', nodes: { r1: waiting(10, 'r1') }, variables: 'is_connected=0' },
    'wait r1',
  ],
  ['the same beside silent Sentinels', { me: 'r1', nodes: { r1: waiting(10, 'r1') }, sentinels: 'silent' }, 'wait r1'],
  ['another former master alone', { me: 'r2', nodes: { r2: waiting(10, 'r2') } }, 'wait r2'],
  [
    'two former masters without Sentinels',
    { me: 'r2', nodes: { r1: waiting(10, 'r1'), r2: waiting(20, 'r2'), r3: waiting(5, 'r1') } },
    'lead r2 unconfirmed',
  ],
  [
    'a stale replica beside an unconfirmed master',
    { me: 'r2', nodes: { r1: master('unconfirmed', 10), r2: waiting(11, 'r1') } },
    'join r1',
  ],
  [
    'the successor of an unconfirmed master without writes',
    { me: 'r2', nodes: { r1: { ...master('unconfirmed', 10), isUntouched: true }, r2: waiting(20, 'r2') } },
    'restart r1',
  ],
  ...(['r1', 'r2'] as const).map((name): [string, Situation, string] => [
    `the successor of an unconfirmed master with writes, if the Sentinels have elected ${name}`,
    { me: 'r2', nodes: { r1: master('unconfirmed', 10), r2: waiting(20, 'r2') }, sentinels: elected(name) },
    'refuse r1',
  ]),
  [
    'a former master with older files, before the Sentinels answer',
    { me: 'r2', nodes: { r1: master('unconfirmed', 10), r2: waiting(5, 'r2') } },
    'wait r1',
  ],
  [
    'a replica beside a master that began empty',
    { me: 'r2', nodes: { r1: master('unconfirmed', 0), r2: waiting(20, 'r1') } },
    'refuse r1',
  ],
  [
    'a node with unconfirmed writes beside the elected master',
    {
      me: 'r1',
      nodes: { r1: waiting(30, 'r1'), r2: promoted('r2') },
      sentinels: elected('r2'),
      variables: 'unconfirmed_written=10',
    },
    'refuse r2',
  ],
  [
    'a node with unconfirmed writes beside data that it never had',
    {
      me: 'r1',
      nodes: { r1: waiting(30, 'r1'), r2: waiting(20, 'r1'), r3: waiting(20, 'r1') },
      variables: 'unconfirmed_written=0',
    },
    'wait r3',
  ],
  [
    'a diverged node beside a promoted copy of the master that it refused',
    {
      me: 'r2',
      nodes: { r2: waiting(20, 'r2'), r3: promoted('r3') },
      variables: 'diverged_master=r1 diverged_since=100',
    },
    'refuse r3',
  ],
  [
    'a diverged node beside a master with data from before the conflict',
    {
      me: 'r2',
      nodes: { r2: waiting(20, 'r3'), r3: { ...master('leading', 20), follows: 'r3', since: 200 } },
      variables: 'diverged_master=r1 diverged_since=100',
    },
    'join r3',
  ],
  [
    'a diverged node beside the chosen master',
    { me: 'r2', nodes: { r1: master('chosen', 0), r2: waiting(20, 'r2') }, variables: 'diverged_master=r1' },
    'join r1',
  ],
  ...(
    [
      ['a successor', waiting(20, 'r2'), 'r1-10-1-100', 0, 'refuse'],
      ['a replica of a successor', waiting(20, 'r3'), 'r1-10-1-100', 0, 'refuse'],
      ['a successor whose old master wrote later', waiting(8, 'r2'), 'r1-10-1-100', 5, 'refuse'],
      ['a successor without writes of its own', waiting(4, 'r2'), 'r1-10-1-100', 5, 'join'],
      ['a predecessor', waiting(4, 'r2'), 'r1-10-5-100', 1, 'join'],
      ['a replica of the leader', waiting(11, 'r1'), 'r1-10-1-100', 0, 'join'],
      ['a replica of a leader that began empty', waiting(11, 'r1'), 'r1-0-1-100', 0, 'refuse'],
      ['an empty node', waiting(0), 'r1-0-1-100', 0, 'join'],
      ['a node that has been part of the cluster since', waiting(200, 'r2'), 'r1-10-1-100', 150, 'join'],
    ] as const
  ).map(([title, r2, gap, roleAt, action]): [string, Situation, string] => [
    `${title} beside the elected copy of a master that led without it`,
    {
      me: 'r2',
      nodes: { r2, r3: { ...promoted('r3'), gaps: `v1_r2-${gap}` } },
      sentinels: elected('r3'),
      variables: `own_role_at=${roleAt}`,
    },
    `${action} r3`,
  ]),
])('%s', async (_, situation, expected) => {
  expect(await decide(situation)).toBe(expected);
});

test.runIf(Number(bashVersion) >= 4).each<[string, Omit<Situation, 'me'>, string]>([
  ['has a gap for each absent node', { nodes: { r1: waiting(10, 'r1') } }, 'v1_r2-r1-10-0-99_r3-r1-10-0-99'],
  ['has none if it was elected', { nodes: { r1: waiting(10, 'r1') }, sentinels: elected('r1') }, ''],
  [
    'has one for another former master, but none for its replica',
    { nodes: { r1: waiting(10, 'r1'), r2: waiting(5, 'r2'), r3: waiting(5, 'r1') } },
    'v1_r2-r1-10-0-99',
  ],
  [
    'keeps an older gap',
    { nodes: { r1: waiting(50, 'r1'), r3: waiting(0) }, variables: 'own_gaps=v1_r2-r3-10-1-20' },
    'v1_r2-r3-10-1-20_r2-r1-50-0-99',
  ],
  [
    'merges the oldest of many gaps',
    {
      nodes: { r1: waiting(50, 'r1'), r3: waiting(0) },
      variables: 'own_gaps=v1_r2-r3-1-1-2_r2-r1-3-2-4_r2-r1-5-2-6_r2-r1-7-2-8',
    },
    'v1_r2-r3-1-1-4_r2-r1-5-2-6_r2-r1-7-2-8_r2-r1-50-0-99',
  ],
  [
    'keeps an older gap after an election',
    { nodes: { r1: waiting(50, 'r1') }, sentinels: elected('r1'), variables: 'own_gaps=v1_r2-r3-10-1-20' },
    'v1_r2-r3-10-1-20',
  ],
])('a node that begins to lead %s', async (_, situation, expected) => {
  expect(await run({ me: 'r1', ...situation }, 'date() { echo 99; }; open_gaps')).toBe(expected);
});

test.runIf(Number(bashVersion) >= 4).each([
  ['redis-1', 'redis-1', 'behind'],
  ['redis-1', 'redis-0', 'safe'],
  ['redis-2', 'redis-1', 'safe'],
])('with the names of pods, %s with data from %s beside a gap of redis-1 is %s', async (me, master, expected) => {
  const situation = {
    me,
    nodes: { r1: { ...promoted('r1'), gaps: 'v1_redis-1-redis-0-10-1-100' } },
    variables: `own_written=20 own_master=${master}`,
  };
  expect(await run(situation, 'is_behind_gap r1 && echo behind || echo safe')).toBe(expected);
});

test.runIf(Number(bashVersion) >= 4)('the gaps of a pod are closed', async () => {
  const command = 'gaps_without v1_redis-1-redis-0-10-1-100_redis-2-redis-0-10-1-100 redis-0 redis-1';
  expect(await run({ me: 'r1', nodes: {} }, command)).toBe('v1_redis-2-redis-0-10-1-100');
});

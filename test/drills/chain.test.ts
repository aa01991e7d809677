import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { StackError } from '../../source/base/errors.ts';
import { type ChainStack, parseChain } from '../../source/drills/chain.ts';
import { planDrill } from '../../source/drills/plan.ts';
import { brokenLimits } from '../../source/drills/report/expectations.ts';
import { patroniLeaderKill } from '../helpers/drill-reports.ts';
import { facts, stackStateWith } from './seen.ts';

const file = (name: string) =>
  readFileSync(join(import.meta.dirname, '..', 'fixtures', 'chains', `${name}.yaml`), 'utf8');

/** Returns the error message with which a drill file is rejected. */
function rejectionMessage(text: string, stack?: ChainStack): string {
  try {
    parseChain(text, 'x', stack);
  } catch (error) {
    if (error instanceof StackError && error.kind === 'usage') return error.message;
    throw error;
  }
  throw new Error('it was accepted');
}
const step = (...lines: string[]) => `name: x\nsteps:\n  - ${lines.join('\n    ')}\n`;

describe('a valid drill file', () => {
  const chain = parseChain(file('rough-night'), 'rough-night');

  test('is parsed into steps, with times in ms', () => {
    expect(chain.name).toBe('A rough night');
    expect(chain.steps.slice(0, 4)).toEqual([
      {
        kind: 'drill',
        drill: 'patroni-leader-kill',
        limits: { patroni: { outageMs: 28_000, writableMs: 28_000, lost: 0 } },
      },
      { kind: 'wait', ms: 5000 },
      { kind: 'until', condition: 'ok', withinMs: 90_000 },
      { kind: 'drill', drill: 'slow-network:redis2', limits: {} },
    ]);
  });

  test('can define a custom drill with its own limits', () => {
    expect(chain.steps[4]).toEqual({
      kind: 'drill',
      limits: { redis: { writableMs: 8000 } },
      drill: {
        id: 'a-rough-night-5',
        label: 'step 5',
        does: 'Step 5 of "A rough night": kill of redis.master.',
        breaks: [{ fault: { kind: 'kill' }, target: 'redis.master' }],
        expects: { redis: { targetMs: 8000, change: 'either', loss: 'as-configured', outage: 'expected' } },
        hold: 'recovered',
        beyondTolerance: false,
      },
    });
  });

  test('can inject several faults at once', () => {
    expect(chain.steps[5]).toMatchObject({
      drill: {
        breaks: [
          { fault: { kind: 'pause' }, target: 'sentinel.any' },
          { fault: { kind: 'delay', ms: 50, jitterMs: 10 }, target: 'patroni.sync_standby' },
          { fault: { kind: 'partition', from: ['redis', 'sentinel'] }, target: { member: 'redis3' } },
        ],
        expects: { patroni: { loss: 'none', targetMs: 60_000 }, redis: { loss: 'as-configured' } },
        hold: { ms: 30_000 },
      },
    });
  });

  test('can explicitly exceed the tolerance, and then expects an outage until healed', () => {
    expect(chain.steps[6]).toMatchObject({
      drill: { beyondTolerance: true, hold: { ms: 20_000 }, expects: { etcd: { outage: 'until-healed' } } },
    });
  });

  test('has custom drills that can be planned like built-in ones', () => {
    const own = chain.steps.flatMap((one) =>
      one.kind === 'drill' && typeof one.drill !== 'string' ? [one.drill] : [],
    );
    expect(own.map((drill) => planDrill(drill, stackStateWith(), facts).missing)).toEqual([[], [], []]);
    expect(own.map((drill) => Object.keys(planDrill(drill, stackStateWith(), facts).predictions))).toEqual([
      ['redis'],
      ['patroni', 'redis'],
      ['etcd'],
    ]);
  });
});

test('a drill file without a name takes the file’s name', () => {
  expect(parseChain('steps: [drill: cascade]', 'rough-night').name).toBe('rough-night');
});

test('parsing tolerates capitals, no-break spaces and CR line endings', () => {
  const typed = `steps:
\u00A0 - drill: Slow-Network:redis2
  - until: OK\u00A0
  - wait: 5 S
  - break: Pause
    target: Redis.Master
    hold: Recovered
`;
  const [drill, until, wait, pause] = parseChain(typed.replaceAll('\n', '\r'), 'x').steps;
  expect([drill, until, wait]).toEqual([
    { kind: 'drill', drill: 'slow-network:redis2', limits: {} },
    { kind: 'until', condition: 'ok', withinMs: 60_000 },
    { kind: 'wait', ms: 5000 },
  ]);
  expect(pause).toMatchObject({ drill: { breaks: [{ fault: { kind: 'pause' }, target: 'redis.master' }] } });
});

describe('an invalid file is rejected with its name, the line and the problem', () => {
  test.each([
    ['unknown-drill', /^x, line 4: .*"patroni-leader-klil".*did you mean "patroni-leader-kill"/],
    ['no-unit', /^x, line 4: "wait" must be a duration/],
    ['no-yaml', /^x, line 5: invalid YAML .* \{ is not closed/],
    ['nothing-broken', /^x, line 1: .*a drill or a break/],
  ])('%s.yaml', (name, message) => {
    expect(rejectionMessage(file(name))).toMatch(message);
  });

  const kill = (...lines: string[]) => step('break: kill', 'target: redis.master', ...lines);
  test.each([
    ['', 1, /keys name, app, steps/],
    ['name: x', 1, /"steps" is missing/],
    ['name: x\nsteps: []', 2, /"steps" must have at least one/],
    ['name: x\nstages: []', 2, /"stages".*did you mean "steps"/],
    ['name: x\nname: y', 2, /duplicate key "name"/],
    [`steps:\n${'  - wait: 1s\n'.repeat(201)}`, 1, /at most 200/],
    [`${step('drill: cascade')}app:\n  - url: http://a\n    stauts: 200`, 6, /"stauts".*did you mean "status"/],
    [`${step('drill: cascade')}app:\n  url: http://a\n  status: fine`, 6, /status/],
    [step('drlil: cascade'), 3, /"drlil".*did you mean "drill"/],
    [step('cascade'), 3, /must be a mapping/],
    [step('wait: 5s', 'drill: cascade'), 3, /exactly one of/],
    [step('wait: 2h'), 3, /"wait" must be a duration/],
    [step('wait: 61m'), 3, /at most 60m/],
    [step('until: redis.writeable'), 3, /did you mean "redis.writable"/],
    [step('until: ok', 'hold: 5s'), 4, /"hold" \(valid: until, within\)/],
    [step('break: kill'), 3, /"target" is missing/],
    [step('break: kil', 'target: redis.master'), 3, /"kil".*did you mean "kill"/],
    [step('break: kill', 'tagret: redis.master'), 4, /"tagret".*did you mean "target"/],
    [step('break: kill', 'target: redis.mastre'), 4, /"redis.mastre".*did you mean "redis.master"/],
    [kill('percent: 5'), 5, /kill takes no "percent"/],
    [kill('hold: long'), 5, /recovered, none or a duration/],
    [kill('beyond-tolerance: maybe'), 5, /true or false/],
    [kill('beyond_tolerance: true'), 5, /did you mean "beyond-tolerance"/],
    [step('break: loss', 'target: redis.master', 'percent: 150'), 5, /from 1 to 100/],
    [step('break: loss', 'target: redis.master', 'kbit: 8'), 5, /no "kbit"; it takes percent/],
    [step('break: delay', 'target: redis.master'), 3, /"delay" is missing/],
    [step('break: partition', 'target: redis.master', 'from: [mars]'), 5, /"mars" \(valid: etcd, patroni/],
    [step('drill: cascade', 'expect: { mysql: {} }'), 4, /"mysql" \(valid: patroni, .*, app\)/],
    [step('drill: cascade', 'expect:', '  redis:', '    outtage: 1s'), 6, /did you mean "outage"/],
    [step('drill: cascade', 'expect: { redis: { lost: few } }'), 4, /"expect.redis.lost" must be a number/],
    [step('break:', '  - { fault: kill, target: redis.master }', 'target: redis.master'), 5, /unknown key "target"/],
    [step('break:', '  - { fault: kill, target: redis.master }', '  - { fault: rate, target: a }'), 5, /"kbit"/],
  ])('case %#: line $1, $2', (text, line, problem) => {
    expect(rejectionMessage(text)).toMatch(new RegExp(`^x, line ${line}: .*${problem.source}`));
  });
});

describe('every step is checked against the stack before the first one runs', () => {
  const stack = { seen: stackStateWith(), hasApps: false };
  const withLateStep = (entry: string) => `steps:\n  - drill: redis-switchover\n  - ${entry}\n`;

  test.each([
    ['{ break: kill, target: patroni9 }', /no member "patroni9".*did you mean "patroni1"/],
    ['{ break: kill, target: patroni9, expect: { patroni: {} } }', /no member "patroni9"/],
    ['{ break: kill, target: redsi.master }', /did you mean "redis.master"/],
    ['drill: slow-network:redis9', /"redis9"/],
    ['{ drill: redis-switchover, expect: { patroni: { outage: 5s } } }', /patroni, but .* measures only redis/],
    ['{ drill: patroni-switchover, expect: { haproxy: { outage: 5s } } }', /the stack has no haproxy/],
    ['{ drill: redis-switchover, expect: { app: { outage: 5s } } }', /no application is named/],
  ])('%s', (entry, problem) => {
    expect(rejectionMessage(withLateStep(entry), stack)).toMatch(new RegExp(`^x, line 3: .*${problem.source}`));
  });

  test('an application may be configured in the file or outside it', () => {
    const text = withLateStep('{ drill: redis-switchover, expect: { app: { outage: 3s, failed: 5% } } }');
    const expected = { limits: { app: { outageMs: 3000, failedPercent: 5 } } };
    expect(parseChain(`${text}app: http://shop/`, 'x', stack).steps[1]).toMatchObject(expected);
    expect(parseChain(text, 'x', { ...stack, hasApps: true }).steps[1]).toMatchObject(expected);
  });

  test('a member named without "expect" is measured by its own system', () => {
    const { steps } = parseChain(withLateStep('{ break: kill, target: redis3 }'), 'x', stack);
    expect(steps[1]).toMatchObject({ drill: { expects: { redis: {} } } });
  });

  test('a valid file passes', () => {
    expect(parseChain(file('rough-night'), 'x', stack)).toEqual(parseChain(file('rough-night'), 'x'));
  });
});

describe('the limits of a step', () => {
  const [result] = patroniLeaderKill.systems;
  if (result === undefined || result.outageMs === null) throw new Error('the fixture has no figures');

  test('are met, or are reported as exceeded', () => {
    const outageMs = result.outageMs ?? 0;
    expect(brokenLimits({ patroni: { outageMs, lost: 0 } }, patroniLeaderKill)).toEqual([]);
    expect(brokenLimits({ patroni: { outageMs: 1000 } }, patroniLeaderKill)).toEqual([
      expect.stringMatching(/^patroni: writes were out for [\d.]+ s, at most 1 s were asked for$/),
    ]);
  });

  test('are violated by a missing measurement', () => {
    const unread = { ...patroniLeaderKill, systems: [{ ...result, writes: { ...result.writes, lost: null } }] };
    expect(brokenLimits({ patroni: { lost: 0 }, redis: { lost: 0 } }, unread)).toEqual([
      'patroni: nobody knows how many acknowledged writes were lost, at most 0 were asked for',
      'redis was not measured',
    ]);
  });
});

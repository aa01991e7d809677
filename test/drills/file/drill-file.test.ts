import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { StackError } from '../../../source/base/errors.ts';
import { type DrillFileContext, parseDrillFile } from '../../../source/drills/file/drill-file.ts';
import { planDrill } from '../../../source/drills/plan/plan.ts';
import { patroniLeaderKill } from '../../helpers/drill-reports.ts';
import { rejudge } from '../../helpers/judge.ts';
import { facts, stackStateWith } from '../stack-state.ts';

const file = (name: string) =>
  readFileSync(join(import.meta.dirname, '..', '..', 'fixtures', 'chains', `${name}.yaml`), 'utf8');

/** Returns the error with which a drill file is rejected. */
function rejectionOf(text: string, stack?: DrillFileContext): Pick<StackError, 'code' | 'message'> {
  try {
    parseDrillFile(text, 'x', stack);
  } catch (error) {
    if (error instanceof StackError) return { code: error.code, message: error.message };
    throw error;
  }
  throw new Error('the file was accepted');
}
const errorAt = (line: number, code: string, values: RegExp) => ({
  code: `usage.${code}`,
  message: expect.stringMatching(new RegExp(`^x, line ${line}: .*${values.source}`)),
});
const step = (...lines: string[]) => `name: x\nsteps:\n  - ${lines.join('\n    ')}\n`;

describe('a valid drill file', () => {
  const chain = parseDrillFile(file('rough-night'), 'rough-night');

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

  test('does not expect the outage of a restart to last until it is healed', () => {
    const text = step('break: restart', 'target: postgres.primary', 'beyond-tolerance: true');
    expect(parseDrillFile(text, 'x').steps).toMatchObject([
      { drill: { expects: { postgres: { outage: 'expected' } } } },
    ]);
  });

  test('can explicitly exceed the tolerance, and then expects an outage until healed', () => {
    expect(chain.steps[6]).toMatchObject({
      drill: { beyondTolerance: true, hold: { ms: 20_000 }, expects: { etcd: { outage: 'until-healed' } } },
    });
  });

  test('has custom drills that can be planned like built-in ones', () => {
    const own = chain.steps.flatMap((step) =>
      step.kind === 'drill' && typeof step.drill !== 'string' ? [step.drill] : [],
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
  expect(parseDrillFile('steps: [drill: cascade]', 'rough-night').name).toBe('rough-night');
});

test('parsing tolerates capitals', () => {
  const typed = `steps:
  - drill: Slow-Network:redis2
  - until: OK
  - wait: 5 S
  - break: Pause
    target: Redis.Master
    hold: Recovered
`;
  const [drill, until, wait, pause] = parseDrillFile(typed, 'x').steps;
  expect([drill, until, wait]).toEqual([
    { kind: 'drill', drill: 'slow-network:redis2', limits: {} },
    { kind: 'until', condition: 'ok', withinMs: 60_000 },
    { kind: 'wait', ms: 5000 },
  ]);
  expect(pause).toMatchObject({ drill: { breaks: [{ fault: { kind: 'pause' }, target: 'redis.master' }] } });
});

describe('an invalid file is rejected with its name, the line and the problem', () => {
  test.each([
    ['unknown-drill', 4, 'unknown-drill', /"patroni-leader-klil".*"patroni-leader-kill"/],
    ['no-unit', 4, 'invalid-value', /"wait".*duration/],
    ['no-yaml', 6, 'invalid-yaml', /end with a \}/],
    ['nothing-broken', 1, 'invalid-value', /drill.*break/],
  ])('%s.yaml', (name, line, code, values) => {
    expect(rejectionOf(file(name))).toEqual(errorAt(line, code, values));
  });

  const kill = (...lines: string[]) => step('break: kill', 'target: redis.master', ...lines);
  const loss = (option: string) => step('break: loss', 'target: redis.master', option);
  const listed = '  - { fault: kill, target: redis.master }';
  test.each([
    ['', 1, 'invalid-value', /name, app, steps/],
    ['name: x', 1, 'missing-key', /"steps"/],
    ['name: x\nsteps: []', 2, 'invalid-value', /"steps".*at least one/],
    ['name: x\nstages: []', 2, 'unknown-key', /"stages".*"steps"/],
    ['name: x\nname: y', 2, 'duplicate-key', /"name"/],
    [`steps:\n${'  - wait: 1s\n'.repeat(201)}`, 1, 'invalid-value', /200/],
    [`${step('drill: cascade')}app:\n  - url: http://a\n    stauts: 200`, 6, 'unknown-key', /"stauts".*"status"/],
    [`${step('drill: cascade')}app:\n  url: http://a\n  status: fine`, 6, 'invalid-value', /status/],
    [step('drlil: cascade'), 3, 'unknown-key', /"drlil".*"drill"/],
    [step('cascade'), 3, 'invalid-value', /mapping/],
    [step('wait: 5s', 'drill: cascade'), 3, 'invalid-value', /drill, break, wait, until/],
    [step('wait: 2h'), 3, 'invalid-value', /"wait".*duration/],
    [step('wait: 61m'), 3, 'invalid-value', /60m/],
    [step('until: redis.writeable'), 3, 'invalid-value', /"redis.writable"/],
    [step('until: ok', 'hold: 5s'), 4, 'unknown-key', /"hold".*until, within/],
    [step('break: kill'), 3, 'missing-key', /"target"/],
    [step('break: kil', 'target: redis.master'), 3, 'invalid-value', /"kil".*"kill"/],
    [step('break: kill', 'tagret: redis.master'), 4, 'unknown-key', /"tagret".*"target"/],
    [step('break: kill', 'target: redis.mastre'), 4, 'unknown-role', /"redis.mastre".*"redis.master"/],
    [kill('percent: 5'), 5, 'unknown-key', /"percent".*kill/],
    [kill('hold: long'), 5, 'invalid-value', /"recovered", "none"/],
    [kill('beyond-tolerance: maybe'), 5, 'invalid-value', /true.*false/],
    [kill('beyond_tolerance: true'), 5, 'unknown-key', /"beyond-tolerance"/],
    [loss('percent: 150'), 5, 'invalid-value', / 1 .* 100/],
    [loss('kbit: 8'), 5, 'unknown-key', /"kbit".*percent/],
    [step('break: delay', 'target: redis.master'), 3, 'missing-key', /"delay"/],
    [step('break: partition', 'target: redis.master', 'from: [mars]'), 5, 'invalid-value', /"mars".*etcd, patroni/],
    [step('drill: cascade', 'expect: { mysql: {} }'), 4, 'unknown-key', /"mysql".*patroni, .*, app/],
    [step('drill: cascade', 'expect:', '  redis:', '    outtage: 1s'), 6, 'unknown-key', /"outage"/],
    [step('drill: cascade', 'expect: { redis: { lost: few } }'), 4, 'invalid-value', /"expect.redis.lost".*number/],
    [step('break:', listed, 'target: redis.master'), 5, 'unknown-key', /"target"/],
    [step('break:', listed, '  - { fault: rate, target: a }'), 5, 'missing-key', /"kbit"/],
  ])('case %#: line $1, $2', (text, line, code, values) => {
    expect(rejectionOf(text)).toEqual(errorAt(line, code, values));
  });
});

describe('every step is checked against the stack before the first one runs', () => {
  const stack = { stackState: stackStateWith(), hasApps: false };
  const withLateStep = (entry: string) => `steps:\n  - drill: redis-switchover\n  - ${entry}\n`;

  test.each([
    ['{ break: kill, target: patroni9 }', 'unknown-member', /"patroni9".*"patroni1"/],
    ['{ break: kill, target: patroni9, expect: { patroni: {} } }', 'unknown-member', /"patroni9"/],
    ['{ break: kill, target: redsi.master }', 'unknown-member', /"redis.master"/],
    ['drill: slow-network:redis9', 'unknown-member', /"redis9"/],
    ['{ drill: redis-switchover, expect: { patroni: { outage: 5s } } }', 'limit-not-measured', /patroni.* redis$/],
    ['{ drill: patroni-switchover, expect: { haproxy: { outage: 5s } } }', 'limit-not-measured', /stack.* haproxy$/],
    ['{ drill: redis-switchover, expect: { app: { outage: 5s } } }', 'limit-not-measured', /--app/],
  ])('%s', (entry, code, values) => {
    expect(rejectionOf(withLateStep(entry), stack)).toEqual(errorAt(3, code, values));
  });

  test('an application may be configured in the file or outside it', () => {
    const text = withLateStep('{ drill: redis-switchover, expect: { app: { outage: 3s, failed: 5% } } }');
    const expected = { limits: { app: { outageMs: 3000, failedPercent: 5 } } };
    expect(parseDrillFile(`${text}app: http://shop/`, 'x', stack).steps[1]).toMatchObject(expected);
    expect(parseDrillFile(text, 'x', { ...stack, hasApps: true }).steps[1]).toMatchObject(expected);
  });

  test('a member named without "expect" is measured by its own system', () => {
    const { steps } = parseDrillFile(withLateStep('{ break: kill, target: redis3 }'), 'x', stack);
    expect(steps[1]).toMatchObject({ drill: { expects: { redis: {} } } });
  });

  test('a valid file passes', () => {
    expect(parseDrillFile(file('rough-night'), 'x', stack)).toEqual(parseDrillFile(file('rough-night'), 'x'));
  });
});

describe('the limits of a step', () => {
  const [result] = patroniLeaderKill.systems;
  if (result === undefined || result.outageMs === null) throw new Error('the fixture has no measurements');

  test('are met, or are reported as exceeded', () => {
    const outageMs = result.outageMs ?? 0;
    expect(rejudge(patroniLeaderKill, { limits: { patroni: { outageMs, lost: 0 } } }).codes).toEqual([]);
    expect(rejudge(patroniLeaderKill, { limits: { patroni: { outageMs: 1000 } } })).toMatchObject({
      codes: ['drill.limit-downtime'],
      systems: [{ failures: [expect.stringMatching(/^patroni.* 20\.7 s.* 1 s$/)] }],
    });
  });

  test('are not met by a missing measurement', () => {
    const unknown = { ...patroniLeaderKill, systems: [{ ...result, outageMs: null }] };
    expect(rejudge(unknown, { limits: { patroni: { outageMs: 1 } } })).toMatchObject({
      verdict: 'inconclusive',
      codes: ['drill.not-measured'],
    });
    expect(rejudge(patroniLeaderKill, { limits: { redis: { lost: 0 } } }).codes).toEqual(['drill.limit-not-measured']);
  });

  test.each([
    ['etcd.leader', 'etcd', 'none'],
    ['patroni.leader', 'patroni', 'none'],
    ['redis.master', 'redis', 'as-configured'],
  ])('do not lift the guarantee of %s in a step of its own', (target, system, loss) => {
    const text = step('break: kill', `target: ${target}`, `expect: { ${system}: { lost: 5 } }`);
    expect(parseDrillFile(text, 'x').steps).toMatchObject([{ drill: { expects: { [system]: { loss } } } }]);
  });
});

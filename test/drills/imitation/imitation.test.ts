import { createServer } from 'node:http';
import { afterEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import type { CheckApp } from '../../../source/application/app.ts';
import { parseDrillFile } from '../../../source/drills/file/drill-file.ts';
import { prepareImitationHold, startProbeFor } from '../../../source/drills/imitation/await-recovery.ts';
import { judgeDrill } from '../../../source/drills/judge/judge.ts';
import { findInapplicableReason } from '../../../source/drills/plan/applicability.ts';
import { applicableDrills, findDrill } from '../../../source/drills/plan/choose.ts';
import { emptyDrillFacts } from '../../../source/drills/plan/facts.ts';
import { planDrill } from '../../../source/drills/plan/plan.ts';
import type { MemberAccess } from '../../../source/model/access.ts';
import type { StackState } from '../../../source/model/view.ts';
import { selectFaultOffer } from '../../../source/platform/kubernetes/faults/kinds.ts';
import { maxFaultHoldMs, watchdogDelayMs } from '../../../source/systems/contract/drills/durations.ts';
import { isImitation } from '../../../source/systems/contract/drills/fault-kinds.ts';
import type { Drill } from '../../../source/systems/contract/drills/types.ts';
import { listPostgresConnections } from '../../../source/systems/postgres/drills/open-connections.ts';
import { injectedEvidence } from '../../helpers/judge.ts';
import { listenOnLoopback } from '../../helpers/listen.ts';
import { primary, snapshotOf, standby } from '../../systems/postgres/servers.ts';
import { stackStateOf, stackStateWith } from '../stack-state.ts';

vi.mock('../../../source/systems/postgres/drills/open-connections.ts');

const single = stackStateOf({ ...snapshotOf(primary('a')), profile: null });
const listImitations = (state: StackState) =>
  applicableDrills(state)
    .filter(isImitation)
    .map(({ id }) => id);

function parseStep(step: object, stackState: StackState): Drill {
  const [parsed] = parseDrillFile(JSON.stringify({ steps: [step] }), 'a.yaml', { stackState, hasApps: true }).steps;
  return (parsed as { drill: Drill }).drill;
}

describe('where imitations are offered', () => {
  test('on a single server, but not with a standby or on the included stack', () => {
    expect(listImitations(single)).toEqual(['postgres-demote', 'postgres-blackhole']);
    expect(listImitations(stackStateOf(snapshotOf(primary('a'), standby('b', 'a'))))).toEqual([]);
    expect(listImitations(stackStateWith())).toEqual([]);
  });

  test('an active profile does not hide them', () => {
    const withTools = { ...single.snapshot, profile: 'tools' };
    expect(applicableDrills({ ...single, snapshot: withTools }).filter(isImitation)).toHaveLength(2);
  });

  test('Kubernetes has no black hole', () => {
    const { snapshot } = single;
    const state = stackStateOf({ ...snapshot, engine: { ...snapshot.engine, faults: selectFaultOffer(false) } });
    expect(listImitations(state)).toEqual(['postgres-demote']);
  });

  test('a drill file cannot aim one at a cluster, mix it with a real fault, or leave it unheld', () => {
    const codeOf = (step: object, state: StackState) => findInapplicableReason(parseStep(step, state), state)?.code;
    const mixed = ['blackhole', 'pause'].map((fault) => ({ fault, target: 'a' }));

    expect(codeOf({ break: 'blackhole', target: 'patroni.leader' }, stackStateWith())).toBe('precondition.no-target');
    expect(codeOf({ break: mixed }, single)).toBe('precondition.unsupported');
    expect(() => parseStep({ break: 'blackhole', target: 'a', hold: 'none' }, single)).toThrow(
      expect.objectContaining({ kind: 'usage' }),
    );
  });
});

test("the application's limit extends the fault, and the watchdog waits for it", () => {
  const drill = { ...findDrill('postgres-demote', single), limits: { app: { outageMs: 300_000 } } };
  const plan = planDrill(drill, single, emptyDrillFacts);

  expect(maxFaultHoldMs(plan)).toBeGreaterThan(300_000);
  expect(watchdogDelayMs(plan)).toBeGreaterThan(maxFaultHoldMs(plan));
});

describe('holding the fault', () => {
  afterEach(() => vi.useRealTimers());
  const refused = { code: 'app.wrong-status', text: 'HTTP 500' };
  const never = new Promise<null>(() => {});

  /** The server has the connection 1 before the fault, and `after` during it. `answer` gets the number of the request. */
  async function hold(
    id: string,
    after: readonly string[],
    answer: (request: number) => ReturnType<CheckApp>,
    mayBypassPool = false,
  ) {
    vi.useFakeTimers();
    const toList = (ids: readonly string[]) => ({
      port: 5432,
      sparedPorts: [],
      clients: ids.map((name) => ({ id: name, isTcp: true })),
    });
    vi.mocked(listPostgresConnections)
      .mockResolvedValueOnce(toList(['1']))
      .mockResolvedValue(toList(after));
    const plan = planDrill(findDrill(id, single), single, emptyDrillFacts);
    const access = [{ member: { name: 'a', system: 'postgres' } } as MemberAccess];
    const habits = { isPerRequest: false, mayBypassPool, withoutPool: [] };
    let requests = 0;
    const probe = startProbeFor(plan, { url: 'http://app/' }, () => answer(requests++));
    const held = (
      await prepareImitationHold({ plan, access, habits, probes: [probe], signal: new AbortController().signal })
    )?.();
    await vi.advanceTimersByTimeAsync(20_000);
    const outcome = await held;
    return { ...outcome, failure: probe.findings.unrecovered?.reason.code };
  }

  test('ends soon after the application has replaced its connection', async () => {
    const outcome = await hold('postgres-demote', ['2'], async (request) => (request === 1 ? refused : null));
    expect(outcome).toMatchObject({ hasReconnected: true, failure: undefined });
    expect(outcome.heldMs).toBeLessThan(3_000);
  });

  test('a pool that still uses one read-only connection has not recovered', async () => {
    const outcome = await hold('postgres-demote', ['2'], async (request) => (request % 10 === 0 ? refused : null));
    expect(outcome.failure).toBe(refused.code);
  });

  test('a pool that has only grown has not recovered from a demotion', async () => {
    const outcome = await hold('postgres-demote', ['1', '2'], async (request) => (request === 1 ? refused : null));
    expect(outcome).toMatchObject({ hasReconnected: false, failure: refused.code });
  });

  test('a check with its own connections proves nothing about a pool beside it', async () => {
    const outcome = await hold('postgres-blackhole', ['1', '2'], async () => null, true);
    expect(outcome).toMatchObject({ hasReconnected: false, failure: undefined });
  });

  test('one request that is never answered is no recovery, but one that fails late is', async () => {
    const failLate = () => new Promise<typeof refused>((resolve) => setTimeout(resolve, 3_000, refused));
    const hung = await hold('postgres-blackhole', ['1', '2'], async (request) => (request === 1 ? never : null));
    const late = await hold('postgres-blackhole', ['1', '2'], async (request) => (request === 1 ? failLate() : null));
    expect([hung.failure, late.failure]).toEqual(['app.timeout', undefined]);
  });
});

test("an application's own write that is never answered is noticed too", async () => {
  const server = createServer(() => {});
  const port = await listenOnLoopback(server);
  const write = { url: `http://127.0.0.1:${port}/{id}` };
  const probe = startProbeFor(planDrill(findDrill('postgres-blackhole', single), single, emptyDrillFacts), { write });
  onTestFinished(() => {
    probe.stop();
    server.close().closeAllConnections();
  });

  await expect.poll(() => probe.countUnanswered(), { timeout: 20_000 }).toBeGreaterThan(0);
}, 30_000);

test('an application that the fault was not seen to reach leaves the drill in doubt', () => {
  const app = { app: 'app', requests: 9, failed: 0, slowestMs: 1, outageMs: 100, backMs: 0, ownMs: null, why: null };
  const codesWith = (hasReconnected: boolean) =>
    judgeDrill({
      ...injectedEvidence(),
      apps: [app],
      fault: { kind: 'imitated', healingMs: 8_000, wasHealedExternally: false, heldMs: 8_000, hasReconnected },
    }).codes;

  expect(codesWith(false)).toContain('drill.app-unaffected');
  expect(codesWith(true)).not.toContain('drill.app-unaffected');
});

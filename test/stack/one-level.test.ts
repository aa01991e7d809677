/** Every view of a snapshot is derived from the same findings, so all of them give the same level. */

import { stripVTControlCharacters } from 'node:util';
import * as fc from 'fast-check';
import { renderToString } from 'ink';
import { createElement } from 'react';
import { expect, test } from 'vitest';
import { findWorstLevel, levelRanks } from '../../source/base/levels.ts';
import { printLiveStatus } from '../../source/commands/status/status.ts';
import { doctorChecks } from '../../source/doctor/checks.ts';
import { evaluateChecks } from '../../source/doctor/diagnose.ts';
import { buildStackGauges } from '../../source/metrics/gauges.ts';
import { type Finding, problemsOf } from '../../source/model/finding.ts';
import { createObstacle, createReason } from '../../source/model/member-reasons.ts';
import type { Snapshot } from '../../source/model/snapshot.ts';
import type { StackView } from '../../source/model/view.ts';
import type { Monitor } from '../../source/monitor/types.ts';
import { topologyOf } from '../../source/stack/topology/topology.ts';
import { Header } from '../../source/ui/frame/Header.tsx';
import { healthyMachine } from '../doctor/machine-cases.ts';
import * as h from '../helpers/snapshots.ts';
import { viewOf } from '../ui/screens/screen.ts';
import { behindProxies } from './topology/situations.ts';

const members = ['etcd1', 'etcd2', 'patroni1', 'patroni2', 'patroni3', 'redis1', 'redis2', 'sentinel1', 'sentinel2'];
const memberFaults = {
  stopped: h.stopped,
  silent: h.silent,
  paused: h.paused,
  refusing: h.refusing,
  starting: h.starting,
};
const faults: Readonly<Record<string, h.Modifier>> = {
  ...Object.fromEntries(
    Object.entries(memberFaults).flatMap(([name, fault]) =>
      members.map((member) => [`${member} ${name}`, fault(member)]),
    ),
  ),
  'backend stopped': h.stopped('backend'),
  'no leader': h.noLeader,
  'two masters': h.twoMasters(),
  'engine lost': h.engineLost(),
};

const healthy = behindProxies('patroni2');
const proxy = healthy.pgbouncer?.[0]?.name ?? '';
const inspectionFindings: readonly Finding[] = [
  createReason('pgbouncer.entry-point-failed', 'down', proxy, `${proxy}: a new client fails`),
  createReason('patroni.entry-point-failed', 'down', 'patroni2', 'patroni2: a new client fails'),
  createReason('etcd.limit-near', 'degraded', 'etcd3', 'etcd3 is running out of disk space'),
  createReason('engine.client-probes-off', 'ok', null, 'client probes are off'),
  createObstacle('redis', 'redis3', 'cannot be promoted', 'Allow it.'),
];

const situations = fc.record({
  faultNames: fc.uniqueArray(fc.constantFrom(...Object.keys(faults)), { maxLength: 3 }),
  reasons: fc.subarray([...inspectionFindings], { maxLength: 2 }),
  accepted: fc.subarray(['etcd.limit-near', 'redis.failover-obstacle', 'containers.not-running']),
});

type Situation = typeof situations extends fc.Arbitrary<infer Value> ? Value : never;

/** Runs `status` with a monitor that shows `polled` until it is asked to inspect. Returns the exit code. */
function runStatus(polled: StackView, inspected: StackView, waitMs: number | null): Promise<number> {
  let view = polled;
  const monitor = {
    store: {
      get: () => view,
      subscribe(listener: () => void) {
        queueMicrotask(listener);
        return () => {};
      },
    },
    start() {},
    async refresh() {},
    async sendTestWrites() {},
    restartUsageRates() {},
    async inspect() {
      view = inspected;
    },
    async stop() {},
  } as unknown as Monitor;
  return printLiveStatus({ monitor, waitMs, json: true, color: false, ascii: true, width: 80, write: async () => {} });
}

function drawHeaderText(view: StackView): string {
  const time = { at: h.now, clock: h.now, past: false, play: null, recorded: null };
  const options = { view, time, isPaused: false, refreshing: false, readOnly: false, activity: [] };
  return stripVTControlCharacters(renderToString(createElement(Header, options)));
}

function expectDoctorToAgree(view: StackView): void {
  const facts = { ...healthyMachine, stackState: view };
  const { verdict, findings } = evaluateChecks(facts, doctorChecks, { at: 0, tookMs: 0 });
  const problems = problemsOf(view.report.verdict);
  const listed = findings.filter(({ codes }) => codes.length > 0);

  expect(verdict).toBe(view.report.verdict.level);
  expect(new Set(listed.flatMap(({ codes }) => codes))).toEqual(new Set(problems.map(({ code }) => code)));
  expect(listed.length).toBeLessThanOrEqual(problems.length);
  expect(listed.filter(({ mend }) => mend === '')).toEqual([]);
  if (verdict === 'down') expect(findings[0]?.level).toBe('bad');
}

function expectTopologyToAgree(view: StackView): void {
  const { level, reasons } = view.report.verdict;
  const groups = topologyOf(view);
  const shown = findWorstLevel(groups.flatMap((group) => [group, ...group.coordinators]));
  if (level === 'ok' || level === 'down') expect(shown).toBe(level);

  for (const { system } of reasons.filter((reason) => reason.level === 'down')) {
    const database = ['haproxy', 'pgbouncer'].includes(system) ? 'patroni' : system;
    expect(groups.find((group) => group.system === database)?.facts ?? []).not.toContain('accepts writes');
  }
}

/** Returns the level. */
async function expectViewsToAgree({ faultNames, reasons, accepted }: Situation): Promise<string> {
  const polled: Snapshot = {
    ...h.withChanges(healthy, ...faultNames.flatMap((name) => faults[name] ?? [])),
    accepted,
  };
  const evidence = { at: h.now, entryPoints: [], limits: [], recurringLogLines: [], unchecked: [], reasons };
  // Nothing is inspected without an engine.
  const view = viewOf(polled.engine.state === 'connected' ? { ...polled, evidence } : polled);
  const { level } = view.report.verdict;

  const exitCode = { ok: 0, degraded: 1, down: 2, unknown: 3 }[level];
  expect(await runStatus(viewOf(polled), view, null)).toBe(exitCode);
  expect(await runStatus(viewOf(polled), view, 1)).toBe(exitCode);
  expect(/\b(OK|DEGRADED|DOWN|UNKNOWN)\b/.exec(drawHeaderText(view))?.[0]).toBe(level.toUpperCase());
  expect(buildStackGauges(view).find(({ name }) => name === 'stack_verdict')?.samples).toEqual([
    [{}, levelRanks[level]],
  ]);
  expectDoctorToAgree(view);
  expectTopologyToAgree(view);
  return level;
}

const samples: readonly Situation[] = [
  { faultNames: ['engine lost'], reasons: [], accepted: [] },
  ...(await fc.sample(situations, { seed: 1, numRuns: 150 })),
];

test('status, status --wait, the doctor, the header, the topology and the metrics agree about the level', async () => {
  // The situations run together, because `status` pauses between its two samples.
  const levels = await Promise.all(
    samples.map((situation) =>
      expectViewsToAgree(situation).catch((error: unknown) => {
        throw new Error(`the views disagree about ${JSON.stringify(situation)}`, { cause: error });
      }),
    ),
  );
  expect(new Set(levels)).toEqual(new Set(Object.keys(levelRanks)));
}, 60_000);

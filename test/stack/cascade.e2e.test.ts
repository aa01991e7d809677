// @module-tag serial
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { beforeAll, expect, onTestFinished, test } from 'vitest';
import { validateXML } from 'xmllint-wasm';
import type { DrillReport, RecoveryPhases } from '../../source/model/drills/report.ts';
import type { Incident } from '../../source/model/incident.ts';
import { longestGap, startIndependentClient } from '../drills/independent-client.ts';
import { findDrillLeftovers, resultOf, runDrillWithReport } from '../helpers/drill.ts';
import { openVerifiedRecording, readRecordingSoFar, startRecording } from '../helpers/recorded.ts';
import { ensureStack, eventually, okReport } from '../helpers/stack.ts';
import { createTestFolder } from '../helpers/temporary-folder.ts';
import { expectWithinMs } from '../helpers/time-limits.ts';
import { samplingErrorMs } from './downtime.ts';

beforeAll(ensureStack);

/** Allowed difference in ms. The drill and the observers measure independently, each only as precisely as it polls. */
const pollingErrorMs = 250;

// Kills every leader while all observers are running, and checks that their accounts agree.
test('killing all leaders at once is measured, recorded, reported as incidents, confirmed by an external client and healed', async () => {
  const folder = createTestFolder();
  const recorder = await startRecording();
  const outsider = await startIndependentClient();
  onTestFinished(() => outsider.remove());
  const run = await runDrillWithReport('cascade', '--junit', join(folder, 'x.xml'), '--html', join(folder, 'x.html'));
  const after = await okReport();
  const acks = await outsider.stop();
  const { report } = run;
  expect(run, run.report.why).toMatchObject({ code: 0, report: { verdict: 'passed', healed: true } });

  expectMeasured(report);
  const [patroni, redis] = [resultOf(report, 'patroni'), resultOf(report, 'redis')];
  expect(after.patroni).toMatchObject({ leader: patroni.leaderAfter, writable: true });
  expect(after.redis?.master).toBe(redis.leaderAfter);
  const former = after.redis?.members.find(({ name }) => name === redis.leaderBefore);
  expect(former).toMatchObject({ role: 'slave', link: 'up' });

  // All observers share one machine, so the external client's stalls stand for those of the others.
  const toleranceMs = pollingErrorMs + samplingErrorMs(acks);
  const outsiderGapMs = longestGap(acks, Date.parse(report.injectedAt ?? ''));
  process.stdout.write(
    `downtime: reported ${patroni.outageMs} ms, measured by the external client ${outsiderGapMs} ± ${toleranceMs} ms\n`,
  );
  expect(Math.abs(outsiderGapMs - (patroni.outageMs ?? 0))).toBeLessThanOrEqual(toleranceMs);

  await eventually(() => recorder.publishedViews().at(-1)?.report.verdict.level === 'ok' || null, 10_000);
  await eventually(() => {
    const { drills, events } = readRecordingSoFar(recorder.file);
    return (
      (drills.length > 0 && events.some(({ code, text }) => code === 'drill.passed' && text.includes('cascade'))) ||
      null
    );
  }, 10_000);
  await recorder.kill();
  const { recording } = openVerifiedRecording(recorder);
  expect(recording.drills).toEqual([report]);
  expectIncidents(recording.incidents, report, toleranceMs);
  await expectFiles(folder, report);
  expect(await findDrillLeftovers()).toEqual([]);
}, 240_000);

function expectMeasured(report: DrillReport): void {
  expect(report.systems.map(({ system }) => system).sort()).toEqual(['etcd', 'patroni', 'redis']);
  for (const result of report.systems) {
    const { system, phases, targetMs, predicted, asPredicted, writes, lostWrites, leaderBefore, leaderAfter } = result;
    expectWithinMs(phases.writableMs, targetMs);
    const inside = Number(phases.writableMs) >= predicted.minMs && Number(phases.writableMs) <= predicted.maxMs;
    expect([system, asPredicted]).toEqual([system, inside]);
    expect(leaderAfter).not.toBe(leaderBefore);
    expect(report.target).toContain(leaderBefore);
    expect(writes.unexpected).toBe(0);
    expect(writes.lost).toBeGreaterThanOrEqual(lostWrites.length);
  }
  const { phases, writes, outageMs } = resultOf(report, 'patroni');
  const order = [0, phases.detectedMs, phases.electedMs, phases.writableMs, phases.redundantMs].map(Number);
  expect(order).toEqual(order.toSorted((a, b) => a - b));
  expect(writes).toMatchObject({ lost: 0, durability: expect.stringMatching(/^synchronous/) });
  expect(outageMs).toBeGreaterThan(10_000);
  expect(resultOf(report, 'etcd').writes.lost).toBe(0);
  expect(resultOf(report, 'redis').writes.durability).toMatch(/^asynchronous.*append/);
}

/** Expects one incident per system, in time order, with its cause and with times that match the drill's. */
function expectIncidents(recorded: readonly Incident[], report: DrillReport, toleranceMs: number): void {
  const injectedAt = Date.parse(report.injectedAt ?? '');
  // The recording also covers the start of the observers, which can delay a member's answer on two cores.
  const incidents = recorded.filter(({ to }) => to === null || to >= injectedAt);
  const killed = report.target.split(', ');
  expect(incidents.map(({ system }) => system).toSorted(), JSON.stringify(incidents)).toEqual([
    'etcd',
    'patroni',
    'redis',
  ]);
  expect(incidents.map(({ from }) => from)).toEqual(incidents.map(({ from }) => from).toSorted((a, b) => a - b));
  for (const incident of incidents) {
    const { system, cause, affected, from } = incident;
    const victim = killed.find((name) => name.startsWith(system)) ?? '';
    expect(cause).toEqual({ code: 'container.killed', text: expect.stringContaining(victim), by: 'drill cascade' });
    expect(affected).toContain(victim);
    expect(incident).toMatchObject({ to: expect.any(Number), outageSince: null });
    expect(incident.outageMs).toBeGreaterThan(0);
    // An incident starts at its first symptom and an outage at its cause, which the engine may timestamp a moment later.
    const outageStartMs = Number(incident.phases.writableMs) - Number(incident.outageMs);
    expect(outageStartMs).toBeGreaterThanOrEqual(0);
    expect(outageStartMs).toBeLessThanOrEqual(pollingErrorMs);
    expect(incident.lostMs).toBe(system === 'etcd' ? undefined : 0); // measured by the heartbeat
    const { phases } = resultOf(report, system as 'etcd' | 'patroni' | 'redis');
    const differences = phaseDifferences(incident, phases, from - injectedAt);
    process.stdout.write(`${system}: from ${from - injectedAt} ms, ${JSON.stringify(differences)}\n`);
    for (const [phase, difference] of [...Object.entries(differences), ['from', from - injectedAt] as const]) {
      expect(Math.abs(difference), `${system} ${phase}`).toBeLessThanOrEqual(toleranceMs);
    }
  }
}

/** Returns how much later each incident phase is than the drill's, both measured from the injection, in ms. */
function phaseDifferences(
  { phases }: Incident,
  drill: RecoveryPhases,
  offset: number,
): Readonly<Record<string, number>> {
  const keys = ['detectedMs', 'electedMs', 'writableMs', 'redundantMs'] as const;
  return Object.fromEntries(keys.map((key) => [key, Math.round(Number(phases[key]) + offset - Number(drill[key]))]));
}

async function expectFiles(folder: string, report: DrillReport): Promise<void> {
  const schema = await readFile(join(import.meta.dirname, '..', 'fixtures', 'junit.xsd'), 'utf8');
  const xml = await readFile(join(folder, 'x.xml'), 'utf8');
  expect(await validateXML({ xml, schema })).toMatchObject({ valid: true });
  expect(xml).toContain('classname="paws-top.cascade"');
  const page = await readFile(join(folder, 'x.html'), 'utf8');
  expect(page).toMatch(/^<!doctype html>/i);
  expect(page).toContain(report.why);
}

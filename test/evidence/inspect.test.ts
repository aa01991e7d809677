import { expect, test } from 'vitest';
import { doctorChecks } from '../../source/doctor/checks.ts';
import { evaluateChecks } from '../../source/doctor/diagnose.ts';
import { createStackInspection } from '../../source/evidence/inspect.ts';
import type { Platform } from '../../source/platform/platform.ts';
import { assessSnapshot } from '../../source/stack/assess.ts';
import type { SystemInspection } from '../../source/systems/contract/diagnosis/inspection.ts';
import { healthyMachine } from '../doctor/machine-cases.ts';
import * as h from '../helpers/snapshots.ts';

const snapshot = h.healthySnapshot();
const state = { snapshot, report: assessSnapshot(snapshot) };

/** Inspects every 30 s. Each candidate check fails with the next of `errors`, until there are none left. */
async function inspectRepeatedly(times: number, errors: string[]) {
  let now = h.now;
  const checked: boolean[] = [];
  const inspection: SystemInspection = {
    log: {},
    async inspect({ checksCandidates, unchecked }) {
      checked.push(checksCandidates);
      for (const error of errors.splice(0, checksCandidates ? 1 : 0)) unchecked.add(error);
      return {};
    },
  };
  const inspect = createStackInspection({ readFailovers: async () => [], now: () => now });
  const readLog = async () => ({ lines: [], now, skewMs: 0 });
  const input = { ...state, readLog, platform: {} as Platform, access: [], containers: [], logins: [] };
  let evidence = await inspect(input, new Map([['patroni', inspection]]));
  while (checked.length < times) {
    now += 30_000;
    evidence = await inspect(input, new Map([['patroni', inspection]]));
  }
  return { checked, evidence };
}

test('candidates without an obstacle are checked again after 3 minutes', async () => {
  const { checked } = await inspectRepeatedly(7, []);
  expect(checked).toEqual([true, false, false, false, false, false, true]);
});

test('a candidate check that could not run is tried again by the next inspection', async () => {
  const { checked, evidence } = await inspectRepeatedly(3, ['timeout']);
  expect({ checked, unchecked: evidence.unchecked }).toEqual({ checked: [true, true, false], unchecked: [] });
});

test('a candidate check that keeps failing is not repeated, and the doctor lists it as not checked', async () => {
  const { checked, evidence } = await inspectRepeatedly(3, ['denied', 'denied']);
  expect(checked).toEqual([true, true, false]);
  const facts = { ...healthyMachine, stackState: { ...state, snapshot: { ...snapshot, evidence } } };
  expect(evaluateChecks(facts, doctorChecks, { at: 0, tookMs: 1 }).unread).toEqual(['denied']);
});

/** The demo's first part: shows an ordinary project and its logs, and rebuilds its application. */
import { placeOrders } from '../scenes/sets/single.ts';
import type { Stage } from './stage.ts';

export async function workOnProject(stage: Stage): Promise<void> {
  const { cue, waitFor } = stage;
  await waitFor(/ ● OK .* cpu +\d/, 60_000);
  await placeOrders(stage, 8);
  cue('cut');
  cue('say Your Compose project: its services, their log and its databases');
  await placeOrders(stage, 3);
  await searchLogs(stage);
  await rebuild(stage);
}

async function searchLogs({ cue, press, type }: Stage): Promise<void> {
  cue('say Search the logs of all services');
  cue('speed 2');
  await press('l', /Logs ── /);
  await press('s', /a all/);
  await press('a', /Logs ── all/);
  await press('Esc', /\/ search/);
  await press('/', /Esc stop typing/);
  await type('POST');
  await press('Enter', /[1-9]\d* match/);
  cue('hold 1500');
  await press('q', /1 Containers/);
}

async function rebuild({ cue, press }: Stage): Promise<void> {
  cue('say Rebuild a service. The plan comes first');
  await press('G', /B rebuild/);
  await press('B', /Rebuild ── web[\s\S]*› rebuild/, 30_000);
  cue('hold 2200');
  cue('speed 10');
  await press('Enter', /Done after/, 120_000);
  cue('speed 1');
  cue('hold 1200');
}

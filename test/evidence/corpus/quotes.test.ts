import { expect, test } from 'vitest';
import { createExplainer } from '../../../source/evidence/explain/explain.ts';
import type { Vocabulary } from '../../../source/evidence/explain/scope.ts';
import { classifyWording } from '../../../source/evidence/explain/wording.ts';
import { loadInspections } from '../../../source/evidence/inspect.ts';
import type { ReadLog } from '../../../source/evidence/observe/log-source.ts';
import { maxKeptLines } from '../../../source/evidence/observe/log-tail.ts';
import type { Platform } from '../../../source/platform/platform.ts';
import { assessSnapshot } from '../../../source/stack/assess.ts';
import { loggedCauses } from './logged-causes.ts';
import { loadRecording } from './recording.ts';

/** With another vocabulary, the systems' patterns are switched off too. */
async function listQuotes(name: string, vocabulary?: Vocabulary): Promise<readonly string[]> {
  const { snapshot, containers, logs, probed } = loadRecording(name);
  const state = { snapshot, report: assessSnapshot(snapshot) };
  const inspections = new Map(await loadInspections(state));
  if (vocabulary) for (const [system, inspection] of inspections) inspections.set(system, { ...inspection, log: {} });

  const readLog: ReadLog = async ({ container }) => {
    const lines = (logs[container.id] ?? []).map((line) => {
      const end = line.indexOf(' ');
      return { at: Date.parse(line.slice(0, end)), text: line.slice(end + 1) };
    });
    return { lines: lines.filter(({ at }) => at <= snapshot.at).slice(-maxKeptLines), now: snapshot.at, skewMs: 0 };
  };
  const platform = { skew: async () => ({ ms: 0 }) } as unknown as Platform;
  const input = { ...state, platform, containers, access: [], inspections, readLog };
  const { explanations = [], contexts = [] } = await createExplainer(vocabulary)(input, probed);
  return [
    ...explanations.flatMap(({ quote, otherQuotes = [] }) => [quote, ...otherQuotes]),
    ...contexts.flatMap(({ facts }) => facts.map(({ text }) => text)),
  ];
}

const cases = Object.entries(loggedCauses);

test.for(cases)('the quotes for %s have its cause', async ([name, cause]) => {
  expect(await listQuotes(name)).toContainEqual(expect.stringMatching(cause));
});

test.for([
  { without: "the systems' patterns and known errors", classifyWording },
  { without: 'any knowledge of words', classifyWording: () => 'plain' as const },
])('without $without, most causes are still quoted', { timeout: 60_000 }, async ({ classifyWording }) => {
  const misses: string[] = [];
  for (const [name, cause] of cases) {
    const quotes = await listQuotes(name, { classifyWording, findKnownFix: () => ({}) });
    if (!quotes.some((quote) => cause.test(quote))) misses.push(name);
  }
  expect(1 - misses.length / cases.length, `missed: ${misses}`).toBeGreaterThanOrEqual(0.85);
});

import type { TimedLine } from '../../platform/log-lines.ts';
import { type Attempts, minRepeatedAttempts } from '../../systems/advice/backlogs.ts';
import type { LogRules } from '../../systems/contract/diagnosis/inspection.ts';

/**
 * Finds work that a member keeps beginning without finishing it, such as a replica's full copy. Its log lines are no
 * errors, and are often minutes apart, so the search for recurring errors would miss them.
 */
export function findRepeatedAttempts(
  lines: readonly TimedLine[],
  rules: readonly LogRules[],
  now: number,
): readonly Attempts[] {
  const attempts: Attempts[] = [];
  for (const rule of rules.flatMap(({ attempt }) => attempt ?? [])) {
    const { end, name, fix } = rule;
    const lastEnd = end === undefined ? -1 : lines.findLastIndex(({ text }) => end.test(text));
    // Several servers may share a log. Only the one that made the last attempt counts.
    const serverOf = (line: TimedLine | undefined) => rule.server?.exec(line?.text ?? '')?.[0];
    const server = serverOf(lines.findLast(({ text }) => rule.pattern.test(text)));
    const serverLines = lines.slice(lastEnd + 1).filter((line) => serverOf(line) === server);
    const starts = findStarts(serverLines, rule);

    // A new source, as after a failover, is a reason to start over.
    const currentSource = starts.at(-1)?.source;
    const lastFromOtherSource = starts.findLastIndex(({ source }) => source !== currentSource);
    const repeated = starts.slice(lastFromOtherSource + 1);
    if (repeated.length < minRepeatedAttempts) continue;

    const ages = repeated.map(({ at }) => now - at);
    attempts.push({ name, fix, count: ages.length, spanMs: Math.max(...ages), sinceLastMs: Math.min(...ages) });
  }
  return attempts;
}

type Start = { readonly at: number; readonly source: string | undefined };

function findStarts(lines: readonly TimedLine[], rule: NonNullable<LogRules['attempt']>): readonly Start[] {
  const starts: Start[] = [];
  let lastSource: string | undefined;
  for (const { at, text } of lines) {
    lastSource = rule.source?.exec(text)?.[1] ?? lastSource;
    const match = rule.pattern.exec(text);
    if (match !== null) starts.push({ at, source: match[1] ?? lastSource });
  }
  return starts;
}

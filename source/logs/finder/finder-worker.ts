/** The search worker, the only place where a user's regex is run. */
import { parentPort, workerData } from 'node:worker_threads';
import { createEntrySearch } from '../entry/search.ts';
import {
  lineMatchCodes,
  type MatchRanges,
  type SearchControlArray,
  type SearchJob,
  type SearchJobInput,
  type SearchJobResult,
  type SearchWorkspace,
  searchControlIndex,
} from './finder-jobs.ts';

/** The worker returns partial results after this many ms, so that matches appear while the search continues. */
const sliceMs = 25;
const linesPerClockCheck = 8;
/** Maximum highlights per displayed text; more would not help the reader. */
const maxHighlights = 500;
/** A longer entry is searched in parts, because the worker has little memory. */
const maxPartLength = 500_000;

type EntrySearch = ReturnType<typeof createEntrySearch>;

/**
 * Shared with the main thread, which changes `generation` to cancel a job. The worker writes its progress to `line` (-1
 * when done), and is terminated if that stands still.
 */
const control = workerData as SearchControlArray;
/** The log buffer's shared memory. It and each chunk of text are sent only once, and are kept for later jobs. */
let workspace: SearchWorkspace | null = null;
const chunks: Buffer[] = [];
let compiled: { readonly key: string; readonly search: EntrySearch } | null = null;

parentPort?.on('message', (job: SearchJob) => {
  let result: SearchJobResult;
  try {
    result = run(job);
  } catch {
    // A regex throws on use if it is too large to compile or overflows its stack.
    result = { kind: 'failed', failure: 'too-complex' };
  }

  Atomics.store(control, searchControlIndex.line, -1);
  parentPort?.postMessage(result);
});

function run({ generation, expression: { source, flags, isNegated = false }, work }: SearchJob): SearchJobResult {
  Atomics.store(control, searchControlIndex.line, 1);
  const isWanted = () => Atomics.load(control, searchControlIndex.generation) === generation;
  const key = `${isNegated}/${flags}/${source}`;
  compiled =
    compiled?.key === key ? compiled : { key, search: createEntrySearch(new RegExp(source, flags), isNegated) };

  const { search } = compiled;
  if (work.kind === 'slots') return { kind: 'tested', count: testSlots(search, isNegated, work, isWanted) };
  if (work.kind === 'texts') return { kind: 'verdicts', results: testTexts(search, work.texts, isWanted) };

  const globalRegex = new RegExp(source, `${flags}g`);
  const ranges = work.texts.map((text, index) => findMatchRanges(globalRegex, text, index, isWanted));
  return { kind: 'marks', ranges };
}

/** Tests buffered entries, given by the slots (indexes) of their first lines, into the shared `results`. Returns how many it reached. */
function testSlots(
  search: EntrySearch,
  isNegated: boolean,
  work: SearchJobInput & { kind: 'slots' },
  isWanted: () => boolean,
): number {
  workspace = work.workspace ?? workspace;
  for (const chunk of work.chunks) chunks.push(Buffer.from(chunk));
  if (workspace === null) return 0;

  const { lines, slots, results } = workspace;
  const until = performance.now() + sliceMs;
  let testedCount = 0;
  while (testedCount < work.count && isWanted()) {
    Atomics.store(control, searchControlIndex.line, testedCount + 1);
    const isMatch = searchEntry(search, lines, slots[testedCount] ?? 0);
    results[testedCount] = isMatch === null ? lineMatchCodes.none : toCode(isMatch !== isNegated);
    testedCount++;
    if (testedCount % linesPerClockCheck === 0 && performance.now() > until) break;
  }
  return testedCount;
}

/** Returns null if a line moved meanwhile. Slots may be reused during the walk, so it is bounded. */
function searchEntry(search: EntrySearch, lines: SearchWorkspace['lines'], head: number): boolean | null {
  let part: string[] = [];
  let length = 0;
  for (let slot = head, count = 0; slot >= 0 && count < lines.next.length; slot = Atomics.load(lines.next, slot)) {
    if (length > maxPartLength) {
      if (search(part)) return true;
      part = [];
      length = 0;
    }
    const text = copyLineText(lines, slot);
    if (text === null) return null;
    part.push(text);
    length += text.length;
    count += 1;
  }
  return search(part);
}

/** Copies a line's text, or returns null if it moved during the copy. The main thread checks whether the slot was reused. */
function copyLineText(lines: SearchWorkspace['lines'], slot: number): string | null {
  const index = Atomics.load(lines.chunk, slot);
  const offset = Atomics.load(lines.offset, slot);
  if (offset < 0) return null; // the text is being moved
  const text = chunks[index]?.toString('utf8', offset, offset + Atomics.load(lines.length, slot));
  const isUnmoved = Atomics.load(lines.chunk, slot) === index && Atomics.load(lines.offset, slot) === offset;
  return text !== undefined && isUnmoved ? text : null;
}

function testTexts(search: EntrySearch, texts: readonly string[], isWanted: () => boolean): Uint8Array {
  const verdicts = new Uint8Array(texts.length);
  for (const [index, text] of texts.entries()) {
    if (!isWanted()) break;
    Atomics.store(control, searchControlIndex.line, index + 1);
    verdicts[index] = toCode(search(text.split('\n')));
  }
  return verdicts;
}

const toCode = (isHit: boolean): number => (isHit ? lineMatchCodes.hit : lineMatchCodes.miss);

function findMatchRanges(globalRegex: RegExp, text: string, index: number, isWanted: () => boolean): MatchRanges {
  const marks: [number, number][] = [];
  if (!isWanted()) return marks;

  Atomics.store(control, searchControlIndex.line, index + 1);
  for (const match of text.matchAll(globalRegex)) {
    if (match[0] !== '') marks.push([match.index, match.index + match[0].length]);
    if (marks.length === maxHighlights) break;
  }
  return marks;
}

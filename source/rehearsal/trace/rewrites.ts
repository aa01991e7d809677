/**
 * Judges two runs of a write that sets values, such as `SET balance = 90`. That is harmless to repeat, unless the
 * application has calculated the second value from the first, and so applied its change twice: a retry that reads 90
 * and sends `SET balance = 80` has charged 10 again. A *run* is one execution of the write, and a *step* is the
 * difference between two of its values, here -10. The code is pure.
 */
import type { ExpectedWrite } from './expected.ts';
import { countsAttempts } from './purpose.ts';
import { areEqual, type RequestTrace, type Write } from './stored.ts';
import { hideTimes, isShortened, listSteps } from './values.ts';

/** An application reads the clock some time before it sends the statement. */
const maxLagSeconds = 5;

/** Replaces each number, and a boolean, with 0, so that only the form of the value remains. */
const toOutline = (value: string): string => value.replace(/-?\d[\d.]*|^(t|f|true|false)$/gi, '0');

/** Whether `longer` is `shorter` with text inserted in any places, and perhaps with other numbers. */
function isExtensionOf(longer: string, shorter: string): boolean {
  const wanted = [...toOutline(shorter)];
  let found = 0;
  for (const character of toOutline(longer)) if (character === wanted[found]) found++;
  return longer.length > shorter.length && found === wanted.length;
}

/** Whether `later` looks calculated from `earlier`, as a number, a switch or a list does. */
function buildsOn(later: string, earlier: string): boolean {
  if (later === earlier) return false;
  // Too little is left of a long document to tell how it has changed.
  if (/^[[{]/.test(later) && [later, earlier].some(isShortened)) return true;
  return toOutline(later) === toOutline(earlier) || isExtensionOf(later, earlier) || isExtensionOf(earlier, later);
}

/** Leaves out what differs after a harmless repetition: a new token, and the number of attempts. */
function listLastingValues({ columns, values }: Write): string[] {
  const hasColumnNames = columns.length === values.length && !columns.every(countsAttempts);
  return values.map((value, index) => {
    const column = hasColumnNames ? (columns[index] ?? '') : '';
    const isToken = /token$/i.test(column) && /[a-z]/i.test(value);
    return isToken || countsAttempts(column) ? '' : value.replace(/token": ?"[^"]*"/gi, '');
  });
}

function listTimeSteps({ times: earlier = [] }: Write, { times: later = [] }: Write): number[] {
  if (earlier.length !== later.length) return [];
  return later.map((time, index) => Number((time - (earlier[index] ?? time)).toFixed(6)));
}

/** Whether a value that looks like a time has moved as no clock does: back, or further than the time that has passed. */
export function outrunsClock(first: Write, second: Write): boolean {
  const elapsedSeconds = (second.statement.sentAt - first.statement.sentAt) / 1_000;
  return listTimeSteps(first, second).some((step) => step < 0 || step > elapsedSeconds + maxLagSeconds);
}

/** Returns one step for each value, which is 0 unless it differs only in its numbers. */
function listValueSteps(first: Write, second: Write): number[] {
  const earlier = listLastingValues(first);
  return listLastingValues(second).map((value, index) => listSteps(earlier[index] ?? '', value)?.find(Boolean) ?? 0);
}

/**
 * Compares the step from the `first` run to the `second` with the usual step, which is that from one clean request
 * (`example`) to the next (`successor`).
 */
export function judgeRewrite(
  first: Write,
  second: Write,
  { example, successor }: ExpectedWrite,
  { statements }: RequestTrace,
): 'same' | 'applied-again' | 'unknown' {
  // A selector has the values that choose the rows, such as the 3 in `WHERE id = 3`.
  if (!areEqual(first.selector, second.selector)) return 'unknown';
  // A step against the usual direction may take the first run back.
  const isReversed = [listValueSteps, listTimeSteps].some((list) => {
    const usual = list(example, successor);
    return list(first, second).some((step, index) => step * (usual[index] ?? 0) < 0);
  });
  if (isReversed) return 'unknown';
  if (outrunsClock(first, second)) return 'applied-again';

  // An ORM's object keeps the new value, so a retry can apply the step again without a read.
  const usualSteps = listValueSteps(example, successor);
  if (listValueSteps(first, second).some((step, index) => step !== 0 && step === usualSteps[index]))
    return 'applied-again';

  // A value that looks like a time has moved by exactly its usual step, so it may be a counter near the Unix time.
  const usualTimeSteps = listTimeSteps(example, successor);
  if (listTimeSteps(first, second).some((step, index) => step !== 0 && step === usualTimeSteps[index]))
    return 'unknown';

  const earlier = listLastingValues(first);
  const later = listLastingValues(second);
  if (areEqual(earlier, later)) return 'same';
  // The values differ. The change was applied again if a statement between the runs found rows, and the new value looks
  // calculated from the old one. A commit or a rollback (the role `end`) does not count as such a statement.
  const hasReadAgain = statements.some(
    ({ number, role, rows }) =>
      number > first.statement.number && number < second.statement.number && role !== 'end' && (rows ?? 0) > 0,
  );
  const isCalculated = later.some((value, index) =>
    buildsOn(hideTimes(value, true), hideTimes(earlier[index] ?? '', true)),
  );
  return hasReadAgain && isCalculated ? 'applied-again' : 'unknown';
}

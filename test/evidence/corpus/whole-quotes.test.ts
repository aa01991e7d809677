/** `status` must say no less than `docker compose logs --tail 20`. */
import { expect, test } from 'vitest';
import { verdictLines } from '../../../source/commands/status/status-verdict.ts';
import { loggedCauses } from './logged-causes.ts';
import { loadRecording, type Recording } from './recording.ts';
import { isolateSavedState, replay } from './replay.ts';

isolateSavedState();

/** The time, the process and the level that the servers put before a message. */
const prefix = /^.*?(?:\b[A-Z]{3,7}(?:: +| (?:[CS]-0x\w+: )?)(?!\[)|\d [*#] |\(\d+\) : )|^/;
/** Wrapping moves the spaces, and the occurrences of one message differ in their numbers. */
const normalize = (text: string): string => text.replace(/\w*\d\w*/g, '0').replace(/[\s\\]+/g, '');

/** Returns the parts of each message with the cause that is among the last 20 lines of a log. */
function listCauses({ logs, snapshot }: Recording, cause: RegExp): readonly (readonly string[])[] {
  return Object.values(logs)
    .flatMap((lines) => lines.filter((line) => Date.parse(line.slice(0, line.indexOf(' '))) <= snapshot.at).slice(-20))
    .map((line) => line.slice(line.indexOf(' ') + 1))
    .filter((line) => cause.test(line))
    .map((line) => {
      if (!line.startsWith('{')) return [line.replace(prefix, '').replace(/^[A-Z]+: /, '')];
      const { msg, error = '' } = JSON.parse(line);
      return [msg, error];
    });
}

const cases = Object.entries(loggedCauses).filter(([name, cause]) => listCauses(loadRecording(name), cause).length > 0);

test.for(cases)('status shows the whole line with the cause of %s', async ([name, cause]) => {
  const recording = loadRecording(name);
  const report = await replay(recording);
  for (const isTerminal of [true, false]) {
    const shown = verdictLines(report, { color: false, width: 80, isTerminal }).join('\n');
    const causes = listCauses(recording, cause);
    const isShown = causes.some((parts) => parts.every((part) => normalize(shown).includes(normalize(part))));
    expect(isShown, `${shown}\n\nlacks: ${causes.at(-1)}`).toBe(true);
  }
});

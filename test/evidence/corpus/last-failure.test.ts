import { expect, test } from 'vitest';
import { summarizeError } from '../../../source/evidence/classify/error-list.ts';
import { loadRecording, type Recording } from './recording.ts';
import { replay } from './replay.ts';

/** As Miniflux 2.2 logs a failed request. It logs no others. */
const toLine = (error: string): string =>
  `level=ERROR msg="Internal Server Error" error=${JSON.stringify(`store: unable to create category "private": pq: ${error}`)} request.method=POST request.uri="/private" response.status_code=500`;

/** Five requests have failed, the last one 33 s ago. */
function recordDenials(object: string, deniedService: string | null): Recording {
  const recording = loadRecording('sequence-behind');
  const find = (service: string | null) => recording.containers.find(({ container }) => container.service === service);
  const error = `permission denied for ${object}`;
  const times = [0, 2, 4, 6, 8].map((second) => new Date(recording.snapshot.at + second * 1_000).toISOString());
  const logs = {
    [find('web')?.container.id ?? '']: times.map((time) => `${time} ${toLine(error)}`),
    [find('db')?.container.id ?? '']: times.flatMap((time) => [
      `${time} [7] ERROR:  ${error}`,
      `${time} [7] STATEMENT:  insert into orders (note) values ($1)`,
    ]),
  };
  const deniedAddresses = find(deniedService)?.networks.map(({ address }) => address) ?? [];
  const samples = (recording.readings['db orders'] ?? []).map(({ at, value }) => ({
    at,
    value: { ...(value as object), deniedAddresses },
  }));
  const snapshot = { ...recording.snapshot, at: recording.snapshot.at + 41_000 };
  return { ...recording, snapshot, logs, readings: { 'db orders': samples } };
}

test.for([
  ['table orders', 'web', 'degraded', 'containers.requests-failing'],
  ['table orders', null, 'ok', 'containers.last-failure'],
  ['table orders', 'db', 'ok', 'containers.last-failure'],
  ['table stock', 'web', 'ok', 'containers.last-failure'],
] as const)(
  'after refusals for %s, with orders denied to %s, the verdict is %s',
  async ([object, denied, level, code]) => {
    const { verdict } = await replay(recordDenials(object, denied));
    expect(verdict).toMatchObject({ level, reasons: [{ code, fix: expect.stringMatching(/grant/i) }] });
  },
);

test('an error in logfmt keeps its wording', () => {
  expect(summarizeError(toLine('cannot execute INSERT in a read-only transaction'))).toBe(
    'Internal Server Error: store: unable to create category "…": cannot execute INSERT in a read-only transaction',
  );
});

test.for(['invalid input syntax for type integer: "private"', 'no such "a"private"', 'private is closed'])(
  'the values in %j stay masked',
  (error) => {
    expect(summarizeError(toLine(error))).not.toContain('private');
  },
);

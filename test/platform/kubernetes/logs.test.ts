import { once } from 'node:events';
import { PassThrough, Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { expect, test } from 'vitest';
import type { Api, Call } from '../../../source/platform/kubernetes/client/api.ts';
import { openContainerLog } from '../../../source/platform/kubernetes/logs.ts';
import type { LogRange } from '../../../source/platform/platform.ts';
import { exit, fakeApi, fakeNamespace, httpError, type PodOptions, pod, waiting } from './objects.ts';

const epoch = Date.UTC(2026, 0, 15, 21) / 1_000;
const line = (second: number): string => `2026-01-15T21:00:0${second}.500000000Z é${second}\n`;
const lines = (...seconds: number[]): string[] => seconds.map(line);
const restarted = { restartCount: 1, lastState: exit(5) };

async function openLog(answer: (call: Call) => Readable, range: LogRange, status: PodOptions['container'] = restarted) {
  const api = { ...fakeApi(), open: async (call: Call) => answer(call) } as unknown as Api;
  const namespace = fakeNamespace({ pods: [pod('db-0', { container: status })], api });
  return (await openContainerLog(namespace, 'db-0', range, new AbortController().signal)).stream;
}

/** Answers as the kubelet does, in chunks of `size` bytes. */
const kubelet =
  (previous: readonly string[] | null, current: readonly string[] | null, size = 1_000) =>
  ({ query = {} }: Call): Readable => {
    const run = query.previous ? previous : current;
    if (run === null) throw httpError(400);
    const last = run.slice(Math.max(0, run.length - Number(query.tailLines ?? run.length)));
    const since = Date.parse(String(query.sinceTime));
    const bytes = Buffer.from(last.filter((each) => !(Date.parse(each.split(' ')[0] ?? '') < since)).join(''));
    const count = Math.ceil(bytes.length / size);
    return Readable.from(Array.from({ length: count }, (_, index) => bytes.subarray(index * size, (index + 1) * size)));
  };
const read = async (...args: Parameters<typeof openLog>): Promise<string> => text(await openLog(...args));

test.each<[LogRange, number[]]>([
  [{}, [1, 2, 3, 4, 5]],
  [{ tail: 0 }, []],
  [{ tail: 2 }, [4, 5]],
  [{ tail: 3 }, [3, 4, 5]],
  [{ tail: 9 }, [1, 2, 3, 4, 5]],
  [{ since: `${epoch + 2}.5` }, [2, 3, 4, 5]],
  [{ since: `${epoch + 2}.500000001` }, [3, 4, 5]],
  [{ until: `${epoch + 2}.5` }, [1, 2]],
  [{ since: `${epoch + 3}`, until: `${epoch + 5}.499999999` }, [3, 4]],
])('the range %j spans both runs, however the lines are split', async (range, seconds) => {
  for (const size of [1, 50, 1_000])
    expect(await read(kubelet(lines(1, 2, 3), lines(4, 5), size), range)).toBe(lines(...seconds).join(''));
});

test('a run is shown once during a back-off, even if the status does not show the back-off yet', async () => {
  for (const status of [waiting('CrashLoopBackOff', restarted), restarted])
    expect(await read(kubelet(lines(1, 2), lines(1, 2)), {}, status)).toBe(lines(1, 2).join(''));
});

test('a run whose log is gone, or that has not begun, is empty', async () => {
  expect(await read(kubelet(['unable to retrieve container logs for containerd://1'], lines(4)), {})).toBe(line(4));
  expect(await read(kubelet(null, lines(4)), {})).toBe(line(4));
  expect(await read(kubelet(null, null), {}, waiting('ContainerCreating'))).toBe('');
});

test('an unfinished last line is not joined with the next run', async () => {
  expect(await read(kubelet([line(1).trim()], lines(2)), {})).toBe(lines(1, 2).join(''));
});

test("the range respects the node's time zone", async () => {
  const local = lines(1, 2, 3).map((each) => each.replace('15T21:00', '16T02:30').replace('Z', '+05:30'));
  expect(await read(kubelet(null, local), { since: `${epoch + 1}.6`, until: `${epoch + 3}` })).toBe(local[1]);
});

test('closing a quiet log closes its connection', async () => {
  const response = new PassThrough();
  const stream = await openLog(() => response, { follow: true }, {});
  response.write(line(1));
  await once(stream, 'data');
  await new Promise(setImmediate);
  stream.destroy();
  await new Promise(setImmediate);
  expect(response.destroyed).toBe(true);
});

test('a broken connection fails the log', async () => {
  const response = new PassThrough();
  const reading = text(await openLog(() => response, { follow: true }, {}));
  response.destroy(httpError(500));
  await expect(reading).rejects.toMatchObject({ statusCode: 500 });
});

import { execFileSync } from 'node:child_process';
import { symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type Duplex, PassThrough } from 'node:stream';
import { text } from 'node:stream/consumers';
import { expect, test } from 'vitest';
import type { ContainerEventType } from '../../source/platform/container.ts';
import { demuxExecStream } from '../../source/platform/demux.ts';
import { createDockerEngine } from '../../source/platform/docker/docker.ts';
import {
  createHealthEventDeduplicator,
  parseEngineEvent,
  readStreamLines,
} from '../../source/platform/docker/events.ts';
import { joinStreams } from '../helpers/duplex.ts';
import { createTestFolder } from '../helpers/temporary-folder.ts';

const frame = (stream: number, payload: string) => {
  const head = Buffer.alloc(8);
  head[0] = stream;
  head.writeUInt32BE(Buffer.byteLength(payload), 4);
  return Buffer.concat([head, Buffer.from(payload)]);
};

test('stdout is extracted from its frames however they are chunked, and stderr is dropped', async () => {
  const bytes = Buffer.concat([frame(1, 'one '), frame(2, 'noise'), frame(1, ''), frame(1, 'zwö')]);
  for (const size of [1, 5, bytes.length]) {
    const connection = new PassThrough();
    const read = text(demuxExecStream(connection));
    for (let at = 0; at < bytes.length; at += size) connection.write(bytes.subarray(at, at + size));
    connection.end();
    expect(await read).toBe('one zwö');
  }
});

test('written data is sent unchanged, and the end of the stream is forwarded', async () => {
  const [outgoing, incoming] = [new PassThrough(), new PassThrough()];
  const stream = demuxExecStream(joinStreams(incoming, outgoing));
  stream.end('hello');
  expect(await text(outgoing)).toBe('hello');
  stream.destroy();
});

test('a broken connection ends the stream with its error', async () => {
  const connection = new PassThrough();
  const read = text(demuxExecStream(connection));
  connection.destroy(new Error('broken'));
  await expect(read).rejects.toThrow('broken');
});

test('a connection that ends within a frame is an error, and not the end of the output', async () => {
  const connection = new PassThrough();
  const read = text(demuxExecStream(connection));
  connection.end(Buffer.from([1, 0, 0, 0, 0, 0, 0, 9, 65]));
  await expect(read).rejects.toMatchObject({ kind: 'closed' });
});

async function* chunks(...parts: Buffer[]) {
  yield* parts;
}

test('lines stay intact when a chunk ends inside a line or a character', async () => {
  const bytes = Buffer.from('ä1\n\nzwei\nrest');
  const received: string[] = [];
  const parts = chunks(bytes.subarray(0, 1), bytes.subarray(1, 6), bytes.subarray(6));
  for await (const line of readStreamLines(parts)) received.push(line);
  expect(received).toEqual(['ä1', 'zwei', 'rest']);
});

const raw = (parts: object) => JSON.stringify({ Type: 'container', timeNano: 1e18, ...parts });
const nameOf = (id: string) => (id === 'known' ? 'redis1' : '');

test("a network disconnect event carries the container's name", () => {
  const line = raw({ Type: 'network', Action: 'disconnect', Actor: { ID: 'net', Attributes: { container: 'known' } } });
  expect(parseEngineEvent(line, nameOf)).toMatchObject({
    containerId: 'known',
    name: 'redis1',
    type: 'network-disconnected',
  });
});

test("Podman's event actions are translated too", () => {
  const action = (Action: string, Attributes = {}) =>
    parseEngineEvent(raw({ Action, Actor: { ID: 'x', Attributes } }), nameOf)?.type;
  expect(action('died')).toBe('exited');
  const died = parseEngineEvent(
    raw({ Action: 'died', Actor: { ID: 'x', Attributes: { containerExitCode: '137' } } }),
    nameOf,
  );
  expect(died?.exitCode).toBe(137);
  expect(action('remove')).toBe('removed');
  expect(action('health_status', { health_status: 'healthy' })).toBe('healthy');
  expect(action('health_status: unhealthy')).toBe('unhealthy');
});

test('unwatched and invalid events are parsed as null', () => {
  const none = ['nonsense', 'null', '{}', raw({ Action: 'exec_die', Actor: { ID: 'x' } }), raw({ Action: 'kill' })];
  expect(none.map((line) => parseEngineEvent(line, nameOf))).toEqual(none.map(() => null));
});

test.each<[string, ContainerEventType[]]>([
  ['unhealthy', ['unhealthy']],
  ['restarted', ['exited', 'started']],
  ['paused, which silently makes it unhealthy', ['paused', 'resumed']],
])('a health status is reported once, and again after the container was %s', (_, between) => {
  const isNew = createHealthEventDeduplicator();
  const healthy = ['healthy', 'healthy'] as const;
  const events = [...healthy, ...between, ...healthy].map((type) => ({
    containerId: 'a',
    name: 'a',
    project: null,
    type,
    at: 0,
  }));
  expect(events.map(isNew)).toEqual([true, false, ...between.map(() => true), true, false]);
});

test.each(['a b.conf', 'a#b.conf', 'ä.conf'])('a link to %s in a container is followed', async (name) => {
  const folder = createTestFolder();
  writeFileSync(join(folder, name), 'port 26379');
  symlinkSync(name, join(folder, 'link'));

  const dial = ({ options }: { options: { path: string } }, done: (error: null, archive: Duplex) => void) =>
    done(null, new PassThrough().end(execFileSync('tar', ['-C', folder, '-c', '-f', '-', `.${options.path}`])));
  const connection = [{ modem: { dial } }, { local: false }] as unknown as Parameters<typeof createDockerEngine>;
  expect(await createDockerEngine(...connection).readFile('id', '/link')).toBe('port 26379');
});

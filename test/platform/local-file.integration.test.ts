import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { connectPlatform } from '../../source/platform/connect.ts';
import { readLocalContainerFile } from '../../source/platform/docker/local-file.ts';
import { docker, eventually } from '../helpers/stack.ts';

// The same path exists on this machine and in the container, with different contents.
const folder = mkdtempSync(join(tmpdir(), 'paws-top-local-file-'));
writeFileSync(join(folder, 'file'), 'host');
const script = `mkdir ${folder}; printf container >${folder}/file; cd /tmp
  ln -s ${folder}/file file-link; ln -s ${folder} folder-link; mkfifo fifo; seq 1000 >large; echo ready; exec sleep 600`;

const engine = await connectPlatform({ host: null, env: process.env });
const container = await docker.createContainer({
  Image: 'paws-top/redis',
  Entrypoint: ['sh', '-ec', script],
  HostConfig: { NetworkMode: 'none' },
});
const { id } = container;
let pid: number;

beforeAll(async () => {
  await container.start();
  await eventually(async () => (await container.logs({ stdout: true })).includes('ready') || null, 30_000);
  pid = (await container.inspect()).State.Pid;
  await engine.list();
});
afterAll(async () => {
  engine.close();
  await container.remove({ force: true, v: true });
  rmSync(folder, { recursive: true });
});

const read = (path: string) => readLocalContainerFile({ id, pid }, path, 100);

test('a regular file is read and a missing one is rejected, without leaking a file descriptor', async () => {
  const before = readdirSync('/proc/self/fd').length;
  expect(await read(`${folder}/file`)).toBe('container');
  await expect(read(`${folder}/missing/file`)).rejects.toMatchObject({ code: 'rejected.not-found' });
  expect(readdirSync('/proc/self/fd').length).toBeLessThanOrEqual(before);
});

test.each([
  ['a link to a file', '/tmp/file-link'],
  ['a link to a folder', '/tmp/folder-link/file'],
  ['a parent folder', `/../..${folder}/file`],
])('a path with %s is resolved by the engine, inside the container', async (_, path) => {
  expect(await read(path)).toBeNull();
  expect(await engine.readFile?.(id, path)).toBe('container');
});

test.each(['/tmp/fifo', '/dev/zero', '/proc/1/status', '/tmp', '/tmp/large'])(
  '%s is left to the engine',
  async (path) => {
    expect(await read(path)).toBeNull();
  },
);

test('nothing is read through a process outside the container', async () => {
  expect(await readLocalContainerFile({ id, pid: process.pid }, `${folder}/file`, 100)).toBeNull();
});

test('the file of a container that has exited since it was listed is still read', async () => {
  await container.stop({ t: 0 });
  expect(await engine.readFile?.(id, `${folder}/file`)).toBe('container');
});

test('the engine passes a linked file to a scan, which may stop early', async () => {
  const files = await engine.openFiles?.();
  const contents: string[] = [];
  const scan = async (chunks: AsyncIterable<Buffer>) => void contents.push(await text(chunks));
  expect(await files?.readEntry(id, '/tmp/file-link', scan)).toMatchObject({ size: 9, head: Buffer.alloc(0) });
  expect(await files?.readEntry(id, '/tmp/missing', scan)).toBeNull();
  expect(contents).toEqual(['container']);

  const stopEarly = async (chunks: AsyncIterable<Buffer>) => {
    for await (const _ of chunks) return;
  };
  expect(await files?.readEntry(id, '/usr/bin/redis-server', stopEarly)).toMatchObject({
    kind: 'file',
    isWhole: false,
  });
});

import { chmodSync, cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, expect, test } from 'vitest';
import {
  createBuildProgressParser,
  parseBuildStep,
  pruneReplacedImages,
} from '../../../source/platform/docker/deploy/images.ts';
import {
  hashBuildContext,
  parseDockerfile,
  stagesRequiredByTarget,
  stripUnusedStages,
} from '../../../source/platform/docker/deploy/images-context.ts';
import { createTestFolder } from '../../helpers/temporary-folder.ts';

let folder: string;
beforeEach(() => {
  folder = createTestFolder();
  const dockerfile = `ARG BASE=debian
FROM \${BASE} AS debian
# a remark
COPY common /common
FROM debian AS one-files
RUN apt-get install one \\
 && collect
FROM scratch AS one
COPY --from=one-files /out /
COPY one/ /etc/one/
FROM debian AS two
COPY --chown=1:1 two /etc/two
`;
  writeFileSync(join(folder, 'Dockerfile'), dockerfile);
  for (const name of ['common', 'two']) writeFileSync(join(folder, name), name);
  cpSync(join(folder, 'two'), join(folder, 'one', 'start'));
});

const both = async () => ({
  one: await hashBuildContext(folder, 'one', ''),
  two: await hashBuildContext(folder, 'two', ''),
});
const edit = (name: string, text: string) => writeFileSync(join(folder, name), text);

test('a target consists of its own stage and the stages it depends on', () => {
  const stages = parseDockerfile(readFileSync(join(folder, 'Dockerfile'), 'utf8'));
  expect(stagesRequiredByTarget(stages, 'one').map(({ name }) => name)).toEqual(['debian', 'one-files', 'one']);
  expect(stagesRequiredByTarget(stages, '').map(({ name }) => name)).toEqual(['debian', 'two']);
  expect(stages.find(({ name }) => name === 'two')?.copies).toEqual(['two']);
});

test('removing unneeded stages from a Dockerfile keeps the others verbatim', () => {
  const text = readFileSync(join(folder, 'Dockerfile'), 'utf8');
  const only = stripUnusedStages(text, 'two');
  expect(parseDockerfile(only)).toEqual(stagesRequiredByTarget(parseDockerfile(text), 'two'));
  expect(text.split('\n')).toEqual(expect.arrayContaining(only.split('\n')));
  expect(stripUnusedStages(text, 'one')).toContain('AS one-files');
});

test('the same files give the same hash', async () => {
  expect(await both()).toEqual(await both());
});

test('a different base image changes the hash', async () => {
  expect(await hashBuildContext(folder, 'one', 'debian:sid')).not.toBe((await both()).one);
});

test("changing a file that only one target copies changes only that target's hash", async () => {
  const before = await both();
  edit('one/start', 'changed');
  const after = await both();
  expect(after.one).not.toBe(before.one);
  expect(after.two).toBe(before.two);
});

test('changing a shared file or an execute bit changes the hash of the affected targets', async () => {
  const before = await both();
  edit('common', 'changed');
  const after = await both();
  expect(after.one).not.toBe(before.one);
  expect(after.two).not.toBe(before.two);
  chmodSync(join(folder, 'two'), 0o755);
  expect((await both()).two).not.toBe(after.two);
});

test('comments and files that are not copied do not affect the hash', async () => {
  const before = await both();
  edit('compose.yaml', 'services: {}');
  edit('Dockerfile', readFileSync(join(folder, 'Dockerfile'), 'utf8').replace('# a remark', '# another'));
  expect(await both()).toEqual(before);
});

test('build steps are parsed from both BuildKit and classic builder output', () => {
  expect(parseBuildStep('Step 3/7 : RUN apt-get update')).toBe('3/7 RUN apt-get update');
  expect(parseBuildStep('#12 [etcd-files 1/2] RUN apt-get update')).toBe('etcd-files 1/2 RUN apt-get update');
  expect(parseBuildStep(' ---> 303393312f1a')).toBeNull();
});

test('parallel builds are summarized in one line, including the package being fetched', () => {
  const read = createBuildProgressParser([
    { service: 'etcd1', name: 'paws-top/etcd:latest' },
    { service: 'patroni1', name: 'paws-top/patroni:latest' },
  ]);
  const lines = [
    '#18 [etcd1 etcd-files 1/1] RUN unpack etcd-server',
    '#19 [patroni1 patroni-files 1/1] RUN unpack patroni',
    '#17 0.6 Get:1 http://deb.debian.org/debian trixie InRelease [140 kB]',
    '#18 5.0 Get:2 http://deb.debian.org/debian trixie/main amd64 etcd-server amd64 3.5.16-4 [11.3 MB]',
    '#19 5.1 Get:9 http://deb.debian.org/debian trixie/main amd64 python3-yaml amd64 6.0.2-1+b2 [136 kB]',
    '#27 naming to docker.io/paws-top/etcd:latest done',
  ];
  expect(lines.map(read)).toEqual([
    '0 of 2 built',
    null,
    null,
    '0 of 2 built; fetching etcd-server',
    '0 of 2 built; fetching python3-yaml',
    '1 of 2 built',
  ]);
  expect(read('Step 3/7 : RUN unpack patroni')).toBe('3/7 RUN unpack patroni');
});

test('only paws-top images that a newer build replaced are pruned', async () => {
  const ran: string[] = [];
  await pruneReplacedImages(async (argv) => {
    ran.push(argv.join(' '));
    return { exitCode: 1, stdout: '', stderr: 'a prune operation is already running' };
  });
  expect(ran).toEqual(['image prune --force --filter label=paws-top.context']);
});

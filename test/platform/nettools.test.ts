import { expect, test } from 'vitest';
import type { RunSubprocess, SubprocessOptions } from '../../source/base/process/run.ts';
import { shippedComposeDir } from '../../source/platform/compose/shipped.ts';
import { hashBuildContext } from '../../source/platform/docker/deploy/images-context.ts';
import { toContainerDetails } from '../../source/platform/docker/details.ts';
import { ensureNettoolsImage } from '../../source/platform/docker/faults/nettools.ts';
import { findStack } from '../../source/systems/find/stacks.ts';
import { createTestFolder } from '../helpers/temporary-folder.ts';

const image = 'paws-top/nettools:latest';

/** Runs `ensureNettoolsImage` with fake programs that record calls. `label` is the existing image's label; null for no image. */
async function ensured(world: { label: string | null; compose: boolean; fails?: boolean }) {
  const builds: { line: string; options: SubprocessOptions }[] = [];
  const run: RunSubprocess = async (argv, options = {}) => {
    const line = argv.join(' ');
    const answer = (exitCode: number, stdout = '', stderr = '') => ({ exitCode, stdout, stderr });
    if (line.includes('compose version')) return world.compose ? answer(0, '2.26.1') : answer(1);
    if (line.includes('docker-compose')) return answer(127);
    if (line === `docker image inspect ${image}`) {
      const found = { RepoTags: [image], Config: { Labels: { 'paws-top.context': world.label } } };
      return world.label === null
        ? answer(1, '[]', `Error: No such image: ${image}`)
        : answer(0, JSON.stringify([found]));
    }
    if (line.startsWith('docker image inspect') || line === 'docker version') return answer(0);
    builds.push({ line, options });
    options.onLine?.('Step 3/7 : RUN apt-get update');
    return world.fails ? answer(1, '', 'first\nno space left') : answer(0);
  };
  const home = createTestFolder();
  const steps: string[] = [];
  const tools = { run, cli: ((argv, options) => run(['docker', ...argv], options)) as RunSubprocess };
  const env = { XDG_STATE_HOME: home };
  await ensureNettoolsImage({
    platform: { clientEnvironment: async () => ({}) },
    env,
    project: 'paws',
    onStep: (text) => steps.push(text),
    tools,
  });
  return { builds, steps };
}
const hash = () => hashBuildContext(shippedComposeDir(), 'nettools', '');

test('an up-to-date image is not rebuilt', async () => {
  expect(await ensured({ label: await hash(), compose: true })).toEqual({ builds: [], steps: [] });
});

test.each([null, 'another'])(
  'with label %s, the image is built by Compose and labelled with its context hash',
  async (label) => {
    const { builds, steps } = await ensured({ label, compose: true });
    expect(builds.map(({ line }) => line)).toEqual(['docker compose --project-name paws-top-nettools --file - build']);
    expect(JSON.parse(builds[0]?.options.input ?? '')).toMatchObject({
      services: { nettools: { image, build: { target: 'nettools', labels: { 'paws-top.context': await hash() } } } },
    });
    expect(steps).toEqual([expect.stringMatching(`${image}.*iptables`), '3/7 RUN apt-get update']);
  },
);

test('without Compose, the builder gets only the stages that are needed', async () => {
  const { builds } = await ensured({ label: null, compose: false });
  expect(builds[0]?.line).toBe(
    `docker build --file - --target nettools --tag ${image} --label paws-top.context=${await hash()} ` +
      `--build-arg BASE_IMAGE=debian:trixie-slim ${shippedComposeDir()}`,
  );
  const stages = [...(builds[0]?.options.input ?? '').matchAll(/^FROM .* AS (\S+)/gm)].map(([, name]) => name);
  expect(stages).toEqual(['debian', 'trimmed', 'runtime', 'nettools-files', 'nettools']);
  expect(builds[0]?.options.input).toContain('ARG BASE_IMAGE=');
});

test("a failed build is reported with the builder's output", async () => {
  await expect(ensured({ label: null, compose: true, fails: true })).rejects.toMatchObject({
    code: 'rejected.build-failed',
    message: expect.stringMatching(/nettools:latest.*\nfirst\nno space left$/),
  });
});

test('a helper container is not part of any stack', () => {
  const helper = toContainerDetails({
    Id: 'h1',
    Name: '/frosty',
    Path: 'sh',
    Args: ['-c', 'iptables -A redis-server -j DROP'],
    State: { Status: 'running', Pid: 5 },
    Config: {
      Image: image,
      Labels: {
        'paws-top.helper': 'paws',
        'com.docker.compose.project': 'paws',
        'com.docker.compose.service': 'redis1',
      },
    },
    HostConfig: { NetworkMode: 'container:c1' },
    NetworkSettings: { Networks: {} },
  });
  const redis = toContainerDetails({
    Id: 'r1',
    Name: '/redis',
    Path: 'redis-server',
    Args: [],
    State: { Status: 'running', Pid: 4 },
    Config: { Image: 'redis' },
    NetworkSettings: { Networks: { some: { IPAddress: '10.0.0.2', GlobalIPv6Address: 'fd00::2' } } },
  });
  const chosen = (project: string | null) =>
    findStack([helper, redis], project).containers.map(({ details }) => details.container.id);
  expect(chosen(null)).toEqual(['r1']);
  expect(chosen('paws')).toEqual([]);
  expect(redis.networks).toEqual([{ name: 'some', address: '10.0.0.2', ipv6: 'fd00::2', aliases: [] }]);
});

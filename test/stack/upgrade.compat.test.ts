// @module-tag serial
/** Upgrades the included stack of earlier releases. */
import { randomBytes } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseEnv } from 'node:util';
import { execa } from 'execa';
import { expect, onTestFinished, test } from 'vitest';
import { secretsFilePath } from '../../source/platform/compose/secrets.ts';
import { writePrivateFile } from '../../source/platform/state-dir.ts';
import { reserveAddresses, stackEnvironment, stateHome } from '../helpers/addresses.ts';
import { runCli } from '../helpers/cli.ts';
import { eventually } from '../helpers/stack.ts';
import { createTestFolder } from '../helpers/temporary-folder.ts';
import { removeStack } from '../setup/prepare-machine.ts';
import { expectClientPortClosed, expectPeerPortClosed } from './etcd-strangers.ts';
import { membersOf, passwordNames } from './plain-compose.ts';
import { extractRelease, releases, reserveImageTag } from './release-files.ts';

const root = join(import.meta.dirname, '../..');
const timeout = 1_200_000;
const psql = 'PGPASSWORD=$PAWS_APP_PASSWORD psql -U paws -At';
const redisCli = 'REDISCLI_AUTH=$REDIS_PASSWORD redis-cli';

/** Starts the release's stack with its secrets file and its own images, and stores a value in each system. */
async function startRelease(release: string) {
  const block = await reserveAddresses();
  const { project } = block;
  const { imageEnv, removeImages } = await reserveImageTag();
  const env = { ...stackEnvironment(block), ...imageEnv, XDG_STATE_HOME: stateHome(block) };
  onTestFinished(async () => {
    await removeStack(block);
    await removeImages();
  }, 180_000);

  const secrets = secretsFilePath(env, project);
  const names = release === releases.withoutLogin ? passwordNames : [...passwordNames, 'ETCD'];
  const lines = names.map((name) => `PAWS_${name}_PASSWORD=${randomBytes(16).toString('hex')}\n`);
  await writePrivateFile(secrets, lines.join(''));
  const sh = async (service: string, script: string) =>
    (await execa('docker', ['exec', `${project}-${service}-1`, 'sh', '-c', script])).stdout;

  async function paws(...args: readonly string[]): Promise<string> {
    const { code, stdout, stderr } = await runCli([...args, '--project', project], { env, timeoutMs: 590_000 });
    expect(code, stdout + stderr).toBe(0);
    return stdout;
  }

  async function composeUp(folder: string, more: NodeJS.ProcessEnv = {}): Promise<void> {
    const args = ['compose', '--env-file', secrets, '--profile', 'full', 'up', '--detach', '--wait'];
    await execa('docker', args, { cwd: join(folder, 'compose'), env: { ...env, ...more } });
    await paws('status', '--wait', '--timeout', '180');
  }

  async function expectDataBehindLogin(): Promise<void> {
    for (const member of membersOf('etcd')) {
      await expectClientPortClosed(sh, member);
      await expectPeerPortClosed(sh, member);
      expect(await sh(member, 'etcdctl get kept --print-value-only')).toBe('etcd');
    }
    await expect.poll(() => sh('etcd1', 'etcdctl member list')).not.toMatch(/http:\S+:2380/);
    expect(await sh('patroni1', `${psql} -c 'table kept'`)).toBe('42');
    expect(await sh('redis1', `${redisCli} get kept`)).toBe('redis');

    const password = await sh('etcd1', 'printenv ETCDCTL_PASSWORD');
    expect(JSON.parse(await paws('env', '--json')).variables).toMatchObject({ ETCDCTL_PASSWORD: password });
    for (const member of [...membersOf('etcd'), ...membersOf('patroni')]) {
      const { all } = await execa('docker', ['logs', `${project}-${member}-1`], { all: true });
      expect(all).not.toContain(password);
    }
  }

  const folder = createTestFolder();
  await extractRelease(release, folder);
  await composeUp(folder);
  expect(await sh('etcd1', 'etcdctl put kept etcd')).toBe('OK');
  const primary = '-h patroni1,patroni2,patroni3 -d "dbname=paws target_session_attrs=primary"';
  await eventually(() => sh('patroni1', `${psql} ${primary} -c 'create table kept as select 42'`), 30_000);
  expect(await sh('redis1', `${redisCli} set kept redis`)).toBe('OK');
  return { paws, composeUp, expectDataBehindLogin, readSecrets: () => parseEnv(readFileSync(secrets, 'utf8')) };
}

async function expectDrillsToPass({ paws }: Awaited<ReturnType<typeof startRelease>>): Promise<void> {
  for (const drill of ['etcd-leader-kill', 'patroni-leader-kill'])
    expect(JSON.parse(await paws('drill', drill, '--yes', '--json'))).toMatchObject({ verdict: 'passed' });
}

test.each(Object.values(releases))('up upgrades %s, with its data and passwords', { timeout }, async (release) => {
  const stack = await startRelease(release);
  const before = stack.readSecrets();
  await stack.paws('up', 'full', '--yes');
  expect(stack.readSecrets()).toEqual({ PAWS_ETCD_PASSWORD: expect.stringMatching(/^[0-9a-f]{32}$/), ...before });
  await stack.expectDataBehindLogin();
  await expectDrillsToPass(stack);
});

test.each(Object.values(releases))(
  'Compose upgrades %s, and etcd follows a new password',
  { timeout },
  async (release) => {
    const stack = await startRelease(release);
    await stack.composeUp(root);
    await stack.expectDataBehindLogin();
    await expectDrillsToPass(stack);

    await stack.composeUp(root, { PAWS_ETCD_PASSWORD: 'a "new" \\ päss:word' });
    await stack.expectDataBehindLogin();
  },
);

// @module-tag serial
/** Upgrades an included stack whose etcd has no login. Its files come from this repository's history. */
import { randomBytes } from 'node:crypto';
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseEnv } from 'node:util';
import { execa } from 'execa';
import { expect, onTestFinished, test } from 'vitest';
import { secretsFilePath } from '../../source/platform/compose/secrets.ts';
import { buildContextHashLabel } from '../../source/platform/compose/shipped.ts';
import { writePrivateFile } from '../../source/platform/state-dir.ts';
import { reserveAddresses, stackEnvironment, stateHome } from '../helpers/addresses.ts';
import { runCli } from '../helpers/cli.ts';
import { docker, eventually } from '../helpers/stack.ts';
import { createTestFolder } from '../helpers/temporary-folder.ts';
import { removeStack } from '../setup/prepare-machine.ts';
import { membersOf, passwordNames } from './plain-compose.ts';

const release = '9e1332c15';
const root = join(import.meta.dirname, '../..');
const timeout = 1_200_000;
const psql = 'PGPASSWORD=$PAWS_APP_PASSWORD psql -U paws -At';
const redisCli = 'REDISCLI_AUTH=$REDIS_PASSWORD redis-cli';

async function extractRelease(): Promise<string> {
  const folder = createTestFolder();
  await execa('git', ['archive', release, 'compose', 'package.json'], { cwd: root }).pipe('tar', ['-x', '-C', folder]);
  cpSync(join(root, 'compose/backend/dist'), join(folder, 'compose/backend/dist'), { recursive: true });
  // The release's `up` labels the images that it builds.
  const file = join(folder, 'compose/compose.yaml');
  const label = `labels: { ${buildContextHashLabel}: ${release} }`;
  writeFileSync(file, readFileSync(file, 'utf8').replaceAll('args: *build-args', `$&, ${label}`));
  return folder;
}

/** Starts the release's stack with its secrets file and its own images, and stores a value in each system. */
async function startRelease() {
  const block = await reserveAddresses();
  const { project, firstPort } = block;
  // paws-top builds this base image where it cannot pull Debian's.
  const [builtBase] = await docker.listImages({ filters: { reference: ['paws-top/base:trixie'] } });
  const tag = `upgrade-${process.pid}-${randomBytes(2).toString('hex')}`;
  const env = {
    ...stackEnvironment(block),
    ...(builtBase && { PAWS_BASE_IMAGE: 'paws-top/base:trixie' }),
    XDG_STATE_HOME: stateHome(block),
    PAWS_IMAGE_TAG: tag,
  };
  onTestFinished(async () => {
    await removeStack(block);
    for (const { RepoTags } of await docker.listImages({ filters: { reference: [`paws-top/*:${tag}*`] } }))
      for (const name of RepoTags ?? []) if (name.includes(tag)) await docker.getImage(name).remove({ noprune: true });
  }, 180_000);

  const secrets = secretsFilePath(env, project);
  const lines = passwordNames.map((name) => `PAWS_${name}_PASSWORD=${randomBytes(16).toString('hex')}\n`);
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

  async function writeAnonymously(index: number): Promise<string> {
    const body = JSON.stringify({ key: btoa('kept'), value: btoa('etcd') });
    return (await fetch(`http://127.0.0.1:${firstPort + index}/v3/kv/put`, { method: 'POST', body })).text();
  }

  async function expectDataBehindLogin(): Promise<void> {
    for (const [index, member] of membersOf('etcd').entries()) {
      expect(await writeAnonymously(index)).toContain('user name is empty');
      expect(await sh(member, 'etcdctl get kept --print-value-only')).toBe('etcd');
    }
    expect(await sh('patroni1', `${psql} -c 'table kept'`)).toBe('42');
    expect(await sh('redis1', `${redisCli} get kept`)).toBe('redis');

    const password = await sh('etcd1', 'printenv ETCDCTL_PASSWORD');
    expect(JSON.parse(await paws('env', '--json')).variables).toMatchObject({ ETCDCTL_PASSWORD: password });
    for (const member of [...membersOf('etcd'), ...membersOf('patroni')]) {
      const { all } = await execa('docker', ['logs', `${project}-${member}-1`], { all: true });
      expect(all).not.toContain(password);
    }
  }

  await composeUp(await extractRelease());
  expect(await writeAnonymously(0)).toContain('revision');
  const primary = '-h patroni1,patroni2,patroni3 -d "dbname=paws target_session_attrs=primary"';
  await eventually(() => sh('patroni1', `${psql} ${primary} -c 'create table kept as select 42'`), 30_000);
  expect(await sh('redis1', `${redisCli} set kept redis`)).toBe('OK');
  return { paws, composeUp, expectDataBehindLogin, readSecrets: () => parseEnv(readFileSync(secrets, 'utf8')) };
}

async function expectDrillsToPass({ paws }: Awaited<ReturnType<typeof startRelease>>): Promise<void> {
  for (const drill of ['etcd-leader-kill', 'patroni-leader-kill'])
    expect(JSON.parse(await paws('drill', drill, '--yes', '--json'))).toMatchObject({ verdict: 'passed' });
}

test('up adds a password for etcd, and keeps the data and the other passwords', { timeout }, async () => {
  const stack = await startRelease();
  const before = stack.readSecrets();
  await stack.paws('up', 'full', '--yes');
  expect(stack.readSecrets()).toEqual({ ...before, PAWS_ETCD_PASSWORD: expect.stringMatching(/^[0-9a-f]{32}$/) });
  await stack.expectDataBehindLogin();
  await expectDrillsToPass(stack);
});

test('docker compose up needs no new password, and etcd follows one that is set later', { timeout }, async () => {
  const stack = await startRelease();
  await stack.composeUp(root);
  await stack.expectDataBehindLogin();
  await expectDrillsToPass(stack);

  await stack.composeUp(root, { PAWS_ETCD_PASSWORD: 'a "new" \\ päss:word' });
  await stack.expectDataBehindLogin();
});

/** In the official image, the postmaster is PID 1. It takes an orphan that dies of a signal for a crashed backend. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import type pg from 'pg';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { connectPostgres } from '../../helpers/postgres-client.ts';
import { cli } from '../../helpers/pty.ts';
import { password, singlePostgresForFile } from '../../helpers/single-postgres.ts';

const project = 'backup-without-init';
const { container, port } = singlePostgresForFile(project, { init: false });
const folder = mkdtempSync(join(tmpdir(), `${project}-`));
afterAll(() => rmSync(folder, { recursive: true }));

const startBackup = (name: string) =>
  execa(process.execPath, [cli, 'backup', join(folder, name), '--project', project], { reject: false });

async function connectBystander(): Promise<pg.Client> {
  const client = await connectPostgres({ port: port(), user: 'clerk', password, database: 'books' });
  onTestFinished(() => client.end());
  return client;
}

async function expectUndisturbed(bystander: pg.Client): Promise<void> {
  // This is sooner than pg_dump would give up its wait for a lock.
  await expect.poll(async () => JSON.stringify(await container.top()), { timeout: 8_000 }).not.toMatch(/pg_dump|sleep/);
  const { rows } = await bystander.query("select pg_read_file('/proc/1/comm') as name");
  expect(rows).toEqual([{ name: 'postgres\n' }]);
}

test('a backup costs no client its connection', async () => {
  const bystander = await connectBystander();
  const { exitCode, stderr } = await startBackup('whole.sql');
  expect(exitCode, stderr).toBe(0);
  await expectUndisturbed(bystander);
});

test('an interrupted backup ends its dump, and costs no client its connection', async () => {
  const bystander = await connectBystander();
  await bystander.query('create table held ()');
  await bystander.query('begin; lock table held');
  const backup = startBackup('interrupted.sql');
  await expect.poll(async () => (await bystander.query('select from pg_locks where not granted')).rowCount).toBe(1);

  backup.kill('SIGINT');
  expect((await backup).exitCode).toBe(130);
  await expectUndisturbed(bystander);
});

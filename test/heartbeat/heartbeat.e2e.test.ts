import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeAll, expect, onTestFinished, test } from 'vitest';
import { execInService, sql } from '../helpers/drill.ts';
import { markersSql } from '../helpers/markers.ts';
import { cli, plainEnvironment } from '../helpers/pty.ts';
import { ensureStack, eventually, okReport, projectArgs } from '../helpers/stack.ts';

beforeAll(ensureStack);

/** Starts a long-running paws-top process, which writes heartbeats as the screen does. */
function startMonitor(): ChildProcess {
  const folder = mkdtempSync(join(tmpdir(), 'paws-top-beat-'));
  const child = spawn(process.execPath, [cli, 'record', join(folder, 'recording'), ...projectArgs], {
    env: plainEnvironment(),
    stdio: 'ignore',
  });
  onTestFinished(() => {
    child.kill('SIGKILL');
    rmSync(folder, { recursive: true });
  });
  return child;
}

test('the next paws-top removes the large object and hash field left by a killed one, and cleans up its own', async () => {
  const { patroni, redis } = await okReport();
  /** Returns which of these processes have heartbeat entries. Other paws-top processes may be running too. */
  const entriesOf = async (...children: readonly ChildProcess[]) => {
    const rows = decodeURIComponent(await sql(patroni?.leader ?? '', markersSql('heartbeat', 3)));
    const hash = 'REDISCLI_AUTH=$REDIS_PASSWORD redis-cli hkeys paws-top:heartbeat | cat';
    const fields = await execInService(redis?.master ?? '', hash);
    const ofThem = (text: string) => children.filter(({ pid }) => text.includes(`/${pid}/`)).map(({ pid }) => pid);
    return { rows: ofThem(rows), fields: ofThem(fields) };
  };
  const waitForHeartbeat = (child: ChildProcess) =>
    eventually(async () => {
      const { rows, fields } = await entriesOf(child);
      return rows.length === 1 && fields.length === 1 ? true : null;
    }, 45_000);

  const first = startMonitor();
  await waitForHeartbeat(first);
  first.kill('SIGKILL');
  await once(first, 'exit');
  expect(await entriesOf(first)).toEqual({ rows: [first.pid], fields: [first.pid] });

  const second = startMonitor();
  await waitForHeartbeat(second);
  await eventually(async () => {
    const { rows, fields } = await entriesOf(first);
    return rows.length + fields.length === 0 ? true : null;
  }, 20_000);
  second.kill('SIGINT');
  await once(second, 'exit');
  expect(await entriesOf(first, second)).toEqual({ rows: [], fields: [] });
});

import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeAll, expect, onTestFinished, test } from 'vitest';
import { inside, sql } from '../helpers/drill.ts';
import { markersSql } from '../helpers/markers.ts';
import { cli, plainEnvironment } from '../helpers/pty.ts';
import { ensureStack, eventually, okReport, ours } from '../helpers/stack.ts';

beforeAll(ensureStack);

/** Starts a long-running paws-top process, which writes heartbeats as the screen does. */
function watching(): ChildProcess {
  const folder = mkdtempSync(join(tmpdir(), 'paws-top-beat-'));
  const child = spawn(process.execPath, [cli, 'record', join(folder, 'recording'), ...ours], {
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
  const left = async (...children: readonly ChildProcess[]) => {
    const rows = decodeURIComponent(await sql(patroni?.leader ?? '', markersSql('heartbeat', 3)));
    const hash = 'REDISCLI_AUTH=$REDIS_PASSWORD redis-cli hkeys paws-top:heartbeat | cat';
    const fields = await inside(redis?.master ?? '', hash);
    const ofThem = (text: string) => children.filter(({ pid }) => text.includes(`/${pid}/`)).map(({ pid }) => pid);
    return { rows: ofThem(rows), fields: ofThem(fields) };
  };
  const beats = (child: ChildProcess) =>
    eventually(async () => {
      const { rows, fields } = await left(child);
      return rows.length === 1 && fields.length === 1 ? true : null;
    }, 20_000);

  const first = watching();
  await beats(first);
  first.kill('SIGKILL');
  await once(first, 'exit');
  expect(await left(first)).toEqual({ rows: [first.pid], fields: [first.pid] });

  const second = watching();
  await beats(second);
  await eventually(async () => {
    const { rows, fields } = await left(first);
    return rows.length + fields.length === 0 ? true : null;
  }, 5_000);
  second.kill('SIGINT');
  await once(second, 'exit');
  expect(await left(first, second)).toEqual({ rows: [], fields: [] });
});

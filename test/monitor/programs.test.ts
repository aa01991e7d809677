import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { createLocalProgramFinder } from '../../source/monitor/clients/programs.ts';
import { hasProc } from '../helpers/proc.ts';
import { createTestFolder } from '../helpers/temporary-folder.ts';
import { startServer } from '../systems/fake-server.ts';

test.for([
  ['python3', 'patroni', false],
  ['redis-server *:6380', 'replica', false],
  ['python3', 'shop', true],
  ['pgbouncer', 'pooler', true],
] as const)('%s %s is a client: %s', async ([argv0, script, isClient]) => {
  const { port } = await startServer(() => {});
  const folder = createTestFolder();
  writeFileSync(join(folder, script), `require('net').connect(${port}, '127.0.0.1', () => console.log('connected'))`);
  const child = spawn(process.execPath, [join(folder, script)], { argv0 });
  onTestFinished(() => void child.kill());
  await once(child.stdout, 'data');

  const sockets = await createLocalProgramFinder()((peer) => peer.endsWith(`:${port}`));
  expect(sockets.map(({ program }) => program.name)).toEqual(
    isClient && hasProc ? [`${argv0} (pid ${child.pid})`] : [],
  );
});

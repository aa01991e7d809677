import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { expect, test } from 'vitest';
import { createTestFolder } from '../helpers/temporary-folder.ts';
import { expectWithinMs } from '../helpers/time-limits.ts';
import { standardEngineRoutes, startFakeHttpEngine } from '../platform/http-engine.ts';

const cli = join(import.meta.dirname, '../../source/cli.ts');

test.each(['SIGINT', 'SIGTERM'] as const)(
  '%s ends down within a second, even if its child process ignores the signal',
  async (signal) => {
    const folder = createTestFolder();
    const started = join(folder, 'started');
    writeFileSync(join(folder, 'docker'), `#!/bin/sh\n(trap "" TERM; touch ${started}; exec sleep 3) &\nwait\n`, {
      mode: 0o755,
    });
    const { address } = await startFakeHttpEngine({ ...standardEngineRoutes, '/containers/json': [] });
    const env = { PATH: `${folder}:${process.env.PATH}`, HOME: folder };
    const child = spawn(process.execPath, [cli, 'down', '--project', 'theirs', '--host', address], { env });
    const stderrText = text(child.stderr);
    // Node compiles the source first, which is slow beside other tests.
    await expect.poll(() => existsSync(started), { timeout: 45_000 }).toBe(true);
    const began = performance.now();
    child.kill(signal);
    expect(await once(child, 'exit')).toEqual([130, null]);
    expectWithinMs(performance.now() - began, 1_000);
    expect(await stderrText).toMatch(/interrupted.*again/);
  },
  60_000,
);

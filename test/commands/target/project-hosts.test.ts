import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { runCli } from '../../helpers/cli.ts';
import { createTestFolder } from '../../helpers/temporary-folder.ts';

test.each(['backup dump.sql', 'up --dry-run', 'down --yes', 'profile tools --yes'])(
  "%s means the engine of the project file's hosts, and not the default one",
  async (line) => {
    const cwd = createTestFolder();
    writeFileSync(join(cwd, 'compose.yaml'), 'services: { db: { image: postgres } }');
    writeFileSync(join(cwd, '.paws-top.yaml'), `hosts: ["unix://${cwd}/listed.sock"]`);
    const options = { cwd, env: { XDG_STATE_HOME: cwd, DOCKER_HOST: `unix://${cwd}/default.sock` } };
    expect(await runCli(line.split(' '), options)).toMatchObject({
      code: 64,
      stderr: expect.stringContaining('trust allow'),
    });

    await runCli(['trust', 'allow', '--yes'], options);
    const { code, stderr } = await runCli(line.split(' '), options);
    expect([code, stderr]).toEqual([69, expect.stringContaining('listed.sock')]);
  },
);

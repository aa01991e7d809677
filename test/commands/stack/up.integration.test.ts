import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { runCli } from '../../helpers/cli.ts';
import { docker, project as stackProject } from '../../helpers/stack.ts';

const project = `${stackProject}-built`;

test('up builds a missing image of a third-party stack, reports a failed build, and does not rebuild an existing image', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'paws-top-built-'));
  const file = join(folder, 'compose.yaml');
  const image = `${project}:${process.pid}`;
  writeFileSync(file, `name: ${project}\nservices: { cache: { build: ., image: "${image}", pull_policy: never } }`);
  const run = (...args: readonly string[]): ReturnType<typeof runCli> =>
    runCli([...args, '--compose-file', file, '--project', project], { timeoutMs: 100_000 });
  const upWith = (line: string): ReturnType<typeof runCli> => {
    writeFileSync(join(folder, 'Dockerfile'), `FROM paws-top/redis\n${line}\n`);
    return run('up', '--yes');
  };
  onTestFinished(async () => {
    await run('down', '--volumes', '--yes', '--allow-data-loss');
    rmSync(folder, { recursive: true });
    await docker.getImage(image).remove();
  }, 60_000);

  const faulty = 'COPY forgotten.conf /';
  expect(await upWith(faulty)).toMatchObject({ code: 1, stderr: expect.stringContaining('forgotten.conf') });
  const isUp = { code: 0, stderr: expect.stringContaining(`${project} is up`) };
  expect(await upWith('CMD ["redis-server", "--protected-mode", "no"]')).toMatchObject(isUp);
  expect(await upWith(faulty)).toMatchObject(isUp);
});

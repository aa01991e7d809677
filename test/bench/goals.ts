/** Runs the test files that declare speed goals, one at a time, and enforces the goals. `npm run bench -- goals [FILTER]` */
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { execa } from 'execa';

const root = join(import.meta.dirname, '..');
const [filter = ''] = process.argv.slice(2);
const files = globSync(join(root, '**/*.test.{ts,tsx}')).filter(
  (file) => file.includes(filter) && readFileSync(file, 'utf8').includes('checkSpeedGoal('),
);
if (files.length === 0) {
  process.stderr.write(`bench: no test file with a speed goal matches "${filter}"\n`);
  process.exit(64);
}
const { exitCode } = await execa('vitest', ['run', '--root', root, '--no-file-parallelism', ...files], {
  env: { PAWS_TEST_SPEED_GOALS: '1', PAWS_TEST_WORKERS: '1' },
  preferLocal: true,
  stdio: 'inherit',
  reject: false,
});
process.exitCode = exitCode ?? 1;

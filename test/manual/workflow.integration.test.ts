import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { execa } from 'execa';
import { beforeAll, expect, test } from 'vitest';
import { ensureCondaPackage } from '../helpers/programs.ts';

const page = readFileSync(join(import.meta.dirname, '..', '..', 'source', 'manual', 'ci.md'), 'utf8');
const workflow = /^```yaml\n(.*?)^```/ms.exec(page)?.[1] ?? '';
let actionlint = '';

beforeAll(async () => {
  actionlint = join(await ensureCondaPackage('actionlint=1.7.11'), 'actionlint');
});

test("actionlint accepts the manual's workflow, and rejects it with a misspelt key", async () => {
  const lint = (input: string) => execa(actionlint, ['-'], { input, reject: false });
  expect(await lint(workflow)).toMatchObject({ exitCode: 0, stdout: '' });
  expect(await lint(workflow.replace('runs-on:', 'run-on:'))).toMatchObject({ exitCode: 1 });
});

import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseEnv } from 'node:util';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { formatAsDotenv, formatForShell } from '../../../source/commands/env/env-formats.ts';
import { readEnvFile } from '../../../source/platform/compose/env-file.ts';
import { createTestFolder } from '../../helpers/temporary-folder.ts';

const values = await fc.sample(fc.string({ unit: fc.constantFrom(...'an \'"\\$`#&=;~*{}!\né'), maxLength: 8 }), {
  numRuns: 300,
});
const variables = Object.fromEntries(values.map((value, index) => [`V${index}`, value]));

test('a shell reads back every value', () => {
  const script = `${formatForShell({ variables, notes: [] }).text}exec "$0" -p 'JSON.stringify(process.env)'`;
  const printed = execFileSync('sh', ['-c', script, process.execPath], { encoding: 'utf8' });
  expect(JSON.parse(printed)).toMatchObject(variables);
});

test("Compose's rules read back every value of a .env file", async () => {
  const folder = createTestFolder();
  writeFileSync(join(folder, '.env'), formatAsDotenv({ variables, notes: [] }).text);
  expect(await readEnvFile(join(folder, '.env'), {})).toEqual(variables);
});

test('Node.js reads back every value of a .env file that has no note', () => {
  const formatted = values.map((value) => ({ value, ...formatAsDotenv({ variables: { V: value }, notes: [] }) }));
  const portable = formatted.filter(({ notes }) => notes.length === 0);
  expect(portable.length).toBeGreaterThan(50);
  expect(portable.map(({ text }) => parseEnv(text).V)).toEqual(portable.map(({ value }) => value));
});

// @module-tag serial
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { afterAll } from 'vitest';
import { defineIdentityTests } from './identity-cases.ts';

const cwd = mkdtempSync(join(tmpdir(), 'paws-top-identity-'));
const command = `paws-top() { '${process.execPath}' '${join(import.meta.dirname, '../../dist/cli.js')}' "$@"; }`;
afterAll(() => rmSync(cwd, { recursive: true }));

defineIdentityTests(
  async (script) => (await execa('bash', ['-ec', `${command}\n${script}`], { cwd, stdin: 'ignore' })).stdout,
);

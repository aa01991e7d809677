// @module-tag serial
import { join } from 'node:path';
import { execa } from 'execa';
import { createSuiteFolder } from '../helpers/temporary-folder.ts';
import { defineIdentityTests } from './identity-cases.ts';

const cwd = createSuiteFolder();
const command = `paws-top() { '${process.execPath}' '${join(import.meta.dirname, '../../dist/cli.js')}' "$@"; }`;

defineIdentityTests(
  async (script) => (await execa('bash', ['-ec', `${command}\n${script}`], { cwd, stdin: 'ignore' })).stdout,
);

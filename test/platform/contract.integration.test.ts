// The compatibility tests of Podman, Swarm and several hosts run the same contract.
import { join } from 'node:path';
import { execa } from 'execa';
import { expect, test } from 'vitest';
import { toMembersFileAddress } from '../../source/platform/address.ts';
import { foreignStackForFile } from '../helpers/foreign-stack.ts';
import { contractCommand } from './contract-command.ts';

const stack = foreignStackForFile('contract', {
  'compose.yaml': 'services: { contracted: { image: paws-top/redis, command: redis-server --protected-mode no } }',
  'members.yaml': 'redis: ["127.0.0.1:1"]',
});

async function expectContract(...args: Parameters<typeof contractCommand>): Promise<void> {
  const [program, ...rest] = contractCommand(...args);
  expect(await execa(program, rest, { reject: false })).toMatchObject({ stderr: '', exitCode: 0 });
}

test('Docker keeps the platform contract', async () => {
  await stack.waitForReport(({ verdict }) => verdict.level === 'ok');
  await expectContract('', 'contracted', 6379);
});

test('static addresses keep the platform contract', async () => {
  await expectContract(toMembersFileAddress(join(await stack.folder(), 'members.yaml')));
});

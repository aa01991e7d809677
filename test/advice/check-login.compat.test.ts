import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { foreignStackForFile } from '../helpers/foreign-stack.ts';
import { waitForCause } from './first-lines.ts';
import { waitForRepair } from './follow.ts';

const project = 'paws-test-check-login';
const password = 'hidden1';

const toConfig = (check: string) => `
defaults
  timeout connect 3s
  timeout client 10m
  timeout server 10m
listen stats
  mode http
  bind :8404
  stats uri /
listen cache
  bind :6379
  ${check}
  server cache cache:6379 check inter 1s
`;
const stack = foreignStackForFile(project, {
  'haproxy.cfg': toConfig(''),
  'compose.yaml': `
services:
  cache: { image: paws-top/redis, command: redis-server --requirepass ${password} }
  proxy:
    image: paws-top/proxy
    command: [haproxy, -db, -f, /haproxy.cfg]
    volumes: ["./haproxy.cfg:/haproxy.cfg:ro"]
    depends_on: [cache]
`,
});

async function useCheck(check: string): Promise<void> {
  writeFileSync(join(await stack.folder(), 'haproxy.cfg'), toConfig(check));
  await stack.compose('restart', '--timeout', '0', 'proxy');
}

/** Puts the fix's lines where its first sentence says. */
function applyFix(check: string, fix: string): string {
  const [sentence = '', ...rules] = fix.replace('PASSWORD', password).split('\n');
  const [anchor = '', replacement = anchor] = [...sentence.matchAll(/`(.*?)`/g)].map(([, quoted]) => quoted);
  const lines = sentence.includes('before') ? [...rules, anchor] : [replacement, ...rules];
  return check.replace(anchor, lines.join('\n'));
}

const askForRole = 'tcp-check send INFO\\ replication\\r\\n\ntcp-check expect string role:master';

test.each([
  ['with a connect rule', `option tcp-check\ntcp-check connect\n${askForRole}`],
  ['without a connect rule', `option tcp-check\n${askForRole}`],
  ['that is built in', 'option redis-check'],
])('a check %s sends no password, and the printed lines repair it', async (_, check) => {
  await useCheck(check);
  const { level, mend } = await waitForCause(project, 'haproxy.check-rejected');
  expect(level).toBe('down');

  await useCheck(applyFix(check, mend));
  await waitForRepair('--project', project);
});

test('a wrong password is named but not shown, and stopping the proxy does not improve the verdict', async () => {
  await useCheck(`option tcp-check\ntcp-check send "AUTH hidden2\\r\\n"\ntcp-check expect string +OK\n${askForRole}`);
  expect(JSON.stringify(await waitForCause(project, 'haproxy.check-rejected'))).not.toContain('hidden');

  await stack.compose('kill', 'proxy');
  const { verdict } = await stack.waitForReport(({ haproxy }) => haproxy?.members[0]?.reading === 'absent');
  expect(verdict).toMatchObject({ level: 'down', reasons: [{ code: 'haproxy.member-down' }] });
});

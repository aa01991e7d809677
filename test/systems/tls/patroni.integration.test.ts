/** A real Patroni whose configuration is a folder. Its REST API has TLS and a password outside Latin-1. */
import { beforeAll, expect, test } from 'vitest';
import type { MemberAccess } from '../../../source/model/access.ts';
import { connectPlatform } from '../../../source/platform/connect.ts';
import { runStackDiscovery } from '../../../source/systems/find/stack-discovery.ts';
import { sendPatroniChange } from '../../../source/systems/patroni/actions/rest.ts';
import { certificatesFor } from '../../helpers/certificates.ts';
import { etcdService, foreignStackForFile, patroniFile } from '../../helpers/foreign-stack.ts';

const project = 'foreign-tls-folder';
const mount = (folder: string, ...names: readonly string[]) => names.map((name) => `"./${name}:${folder}/${name}:ro"`);
const mounts = [
  ...mount('/certs', 'ca.pem', 'node.pem', 'node.key'),
  ...mount('/conf.d', '10.yml', '20.yaml', '30.yml.old'),
];

const stack = foreignStackForFile(project, {
  ...certificatesFor('db'),
  'compose.yaml': `
services:${etcdService}
  db:
    image: paws-top/patroni
    volumes: [${mounts.join(', ')}]
    environment: { LANG: C.UTF-8 }
    command: [sh, -c, "umask 077; cp /certs/node.key /tmp/node.key; exec patroni /conf.d"]`,
  '10.yml': patroniFile({ port: 5440, restapi: ', listen: "0.0.0.0:8008"' }),
  '20.yaml': `
log: { level: DEBUG }
# Patroni's own client can send only Latin-1.
ctl: { authentication: { username: unused, password: unused } }
restapi:
  listen: 0.0.0.0:8010
  certfile: /certs/node.pem
  keyfile: /certs/node.key
  cafile: /certs/ca.pem
  authentication: { username: admin, password: "pä€" }
postgresql:
  parameters: { ssl: on, ssl_cert_file: /certs/node.pem, ssl_key_file: /tmp/node.key, ssl_ca_file: /certs/ca.pem }`,
  '30.yml.old': 'restapi: { listen: "0.0.0.0:1" }',
});

let access: MemberAccess;
beforeAll(async () => {
  await stack.waitForReport(
    ({ patroni }) => patroni?.members[0]?.postgres?.reading === 'ok' && patroni.leader === 'db',
  );
  const engine = await connectPlatform({ host: null, env: process.env });
  const found = await runStackDiscovery(engine, await engine.list(), { project }).finally(() => engine.close());
  access = found.access.find(({ member }) => member.system === 'patroni') as MemberAccess;
});

const patchConfig = (target: MemberAccess) =>
  sendPatroniChange(target, { method: 'PATCH', path: '/config', body: { retry_timeout: 9 } }, 20_000);

test('ports, passwords and CAs come from the folder, and the password goes only to a verified server', async () => {
  expect(access).toMatchObject({
    endpoint: { port: 8010, ssl: { mode: 'verify-ca' } },
    postgres: { endpoint: { port: 5440, ssl: { mode: 'verify-ca' } } },
  });
  const ssl = { mode: 'verify-ca', ca: [certificatesFor()['ca.pem'] ?? ''], hostNames: [] } as const;
  const endpoint = access.endpoint && { ...access.endpoint, ssl };
  await expect(patchConfig({ ...access, endpoint })).rejects.toMatchObject({ code: 'precondition.tls-untrusted' });
  expect(await stack.compose('logs', 'db')).not.toContain('PATCH /config');
  expect(JSON.parse(await patchConfig(access))).toMatchObject({ retry_timeout: 9 });
  await expect.poll(() => stack.compose('logs', 'db'), { timeout: 20_000, interval: 500 }).toContain('PATCH /config');
});

test('a request rejected by the allowlist is reported as an allowlist error', async () => {
  await stack.compose(
    'exec',
    '--user',
    '0',
    'db',
    'sh',
    '-c',
    'echo "restapi: { allowlist: [203.0.113.1] }" >/conf.d/40.yml',
  );
  await stack.compose('kill', '--signal', 'HUP', 'db');
  await expect
    .poll(() => patchConfig(access).catch((error: unknown) => error), { timeout: 30_000, interval: 500 })
    .toMatchObject({ code: 'rejected.forbidden', message: expect.stringMatching(/403.*Access is denied.*allowlist/) });
});

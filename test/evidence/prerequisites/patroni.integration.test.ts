import { expect, test } from 'vitest';
import type { Report } from '../../../source/model/report.ts';
import { etcdService, foreignStackForFile, patroniFile } from '../../helpers/foreign-stack.ts';

const memberService = (name: string): string => `
  ${name}:
    image: paws-top/patroni
    init: true
    entrypoint: [sh, -c, "cp /given.yml /tmp/patroni.yml; exec patroni /tmp/patroni.yml"]
    volumes: ["./${name}.yml:/given.yml:ro"]`;

const configurationOf = (name: string): string => `${patroniFile({ name, restapi: ', listen: "0.0.0.0:8008"' })}
  pgpass: /tmp/pgpass
  pg_hba: [host all all all md5, host replication all all md5]
`;

const stack = foreignStackForFile('prerequisites', {
  'compose.yaml': `services:${etcdService}${memberService('one')}${memberService('two')}`,
  'one.yml': configurationOf('one'),
  'two.yml': configurationOf('two'),
});

const waitUntilHealthy = () =>
  stack.waitForReport(({ verdict, patroni }) => verdict.level === 'ok' && patroni?.canLose === 1, 180_000);

async function findMembers() {
  const { patroni } = await waitUntilHealthy();
  return patroni?.leader === 'one' ? { leader: 'one', standby: 'two' } : { leader: 'two', standby: 'one' };
}

const waitForObstacle = (member: string, text: RegExp): Promise<Report> =>
  stack.waitForReport(
    ({ verdict, patroni }) =>
      patroni?.canLose === 0 &&
      verdict.reasons.some((r) => r.code === 'patroni.failover-obstacle' && r.member === member && text.test(r.text)),
  );

const runIn = (service: string, script: string) => stack.compose('exec', '-T', service, 'sh', '-ec', script);

const reloadWith = (service: string, edit: string) =>
  runIn(service, `sed '${edit}' /given.yml > /tmp/patroni.yml; kill -HUP 1`);

test('a pre_promote script has to exist and be executable', async () => {
  const { standby } = await findMembers();
  await reloadWith(standby, 's|^postgresql:|&\\n  pre_promote: /tmp/fence now|');
  await waitForObstacle(standby, /pre_promote .*does not exist/);
  await runIn(standby, 'touch /tmp/fence');
  await waitForObstacle(standby, /pre_promote .*not executable/);
  await runIn(standby, 'chmod +x /tmp/fence');
  await waitUntilHealthy();
});

test('a standby that streams, but advertises the loopback, is no candidate', async () => {
  const { standby } = await findMembers();
  await reloadWith(standby, `s|${standby}:5432|127.0.0.1:5432|`);
  await waitForObstacle(standby, /127\.0\.0\.1 .*connect_address/);
  await reloadWith(standby, '');
  await waitUntilHealthy();
});

test("the password in Patroni's password file is compared with the role's", async () => {
  const { leader, standby } = await findMembers();
  const setPassword = (password: string) =>
    runIn(leader, `PGPASSWORD=hidden1 psql -h 127.0.0.1 -U postgres -c "alter role rep password '${password}'"`);
  const countRejections = async () => (await stack.compose('logs', leader)).split('authentication failed').length;
  const before = await countRejections();
  await setPassword('other');
  await waitForObstacle(standby, /password/);
  await setPassword('hidden2');
  await waitUntilHealthy();
  expect(await countRejections()).toBe(before);
});

/** The other ways in which an attachment ends, or cannot begin. The tests share one stack, and the last ones turn TLS on. */
import { execa } from 'execa';
import { expect, onTestFinished, test, vi } from 'vitest';
import { runCli } from '../../helpers/cli.ts';
import { openTerminal } from '../../helpers/pty.ts';
import { shopForFile } from './shop-for-file.ts';
import { patience, startTrace } from './start-trace.ts';

const project = 'paws-attach-endings';
const shop = await shopForFile(project);
const { docker, nameOf, request, psql } = shop;
const trace = (service: string) => startTrace([service, '--project', project]);

async function attach(service: string) {
  const running = trace(service);
  await running.waitForStep();
  return running;
}

test('it asks first, and a closed terminal detaches', async () => {
  const terminal = openTerminal({ args: ['trace', 'web', '--project', project] });
  onTestFinished(terminal.close);
  await terminal.waitFor(/Type web/, patience.timeout);
  expect(await shop.listHelpers()).toBe('');
  terminal.press('web\r');
  await terminal.waitFor(/tracing web/, patience.timeout);
  await request('web', 'order/1');
  await terminal.waitFor(/1 row +INSERT INTO orders/);
  terminal.hangUp();
  await terminal.exit;
  await shop.expectToWork('web');
  expect(await shop.hasRules('web')).toBe(false);
});

test('a real fault runs beside it and reaches the client, and heal detaches', async () => {
  const running = await attach('web');
  const check = `fetch('${shop.urlOf('web', 'count/0')}').then(({ status }) => console.log('status', status))`;
  const broken = await runCli([
    'break',
    'kill',
    'db',
    '--yes',
    '--project',
    project,
    '--',
    process.execPath,
    '-e',
    check,
  ]);
  expect(broken.stdout, broken.stderr).toContain('status 500');
  await shop.expectToWork('web');
  await expect.poll(() => running.output.stdout, patience).toContain('INSERT');

  expect((await runCli(['heal', '--project', project])).code).toBe(0);
  expect(await running.readErrorCode()).toBe('closed.relay-ended');
  await shop.expectToWork('web');
});

test('a client that is restarted works, and one that is stopped stays stopped', async () => {
  for (const command of ['restart', 'stop']) {
    const running = await attach('web');
    await docker(command, nameOf('web'));
    if (command === 'restart') await shop.expectToWork('web');
    expect(await running.readErrorCode()).toBe('not-running.client-exited');
  }
  expect(await docker('inspect', '-f', '{{.State.Status}}', nameOf('web'))).toBe('exited');
  await docker('start', nameOf('web'));
});

test('a client that crashes when its connections are renewed is started again', async () => {
  await docker('start', nameOf('fragile'));
  await vi.waitFor(() => request('fragile', 'order/0'), patience);
  expect(await trace('fragile').readErrorCode()).toBe('not-running.client-exited');
  await shop.expectToWork('fragile');
});

test('a rehearsal that is suspended lets its client go, and gives no verdict', async () => {
  const args = [
    'rehearse',
    '--attach',
    'web',
    '--project',
    project,
    '--yes',
    '--app-write',
    shop.urlOf('web', 'order/{id}'),
  ];
  const terminal = openTerminal({ args });
  onTestFinished(terminal.close);
  await terminal.waitFor(/learning/, patience.timeout);
  terminal.signal('SIGSTOP');
  await shop.expectToWork('web');
  terminal.signal('SIGCONT');
  expect((await terminal.exit).code).toBe(2);
});

test('rehearsing "docker compose up web" names --attach, and leaves the service alone', async () => {
  const args = ['rehearse', '--project', project, '--app', shop.urlOf('web', 'count/0')];
  const { code, stderr } = await runCli([...args, '--', 'docker', 'compose', '-p', project, 'up', 'web'], {
    cwd: await shop.folder(),
  });
  expect([code, stderr]).toEqual([64, expect.stringContaining('--attach web')]);
  await shop.expectToWork('web');
});

test('a screen that is suspended releases its fault, and a shell from it does not stop the client', async () => {
  const terminal = openTerminal({ args: ['--project', project] });
  onTestFinished(terminal.quit);
  async function press(keys: string, shown: RegExp): Promise<void> {
    terminal.press(keys);
    await terminal.waitFor(shown, patience.timeout);
  }
  await terminal.waitFor(/web +running/, patience.timeout);
  await press(':outage web\r', /hold the outage/);
  await press('Enter', /OUTAGE/);
  await expect(request('web', 'count/0')).rejects.toThrow();
  terminal.signal('SIGSTOP');
  await shop.expectToWork('web').finally(() => terminal.signal('SIGCONT'));

  await press('q', /Containers/);
  await press('/web\re', /app@\w+:/);
  await request('web', 'order/1');
  await press('exit\r', /ATTACHED/);
  terminal.hangUp();
  await terminal.exit;
  await shop.expectToWork('web');
});

async function setHba(...rules: string[]): Promise<void> {
  const script =
    'printf "%s\\n" "$@" "host all all all scram-sha-256" > $PGDATA/pg_hba.conf; kill -HUP $(head -1 $PGDATA/postmaster.pid)';
  await docker('exec', nameOf('db'), 'sh', '-c', script, 'sh', ...rules);
}
const isEncryptedSql = 'select ssl from pg_stat_ssl where pid = pg_backend_pid()';

test('the way to the server is encrypted exactly if it was, and a client that requires TLS is let go', async () => {
  const { stdout: input } = await execa(
    'openssl',
    'req -x509 -newkey rsa:2048 -nodes -subj /CN=db -keyout -'.split(' '),
  );
  const install = 'cd $PGDATA; umask 077; tee server.key > server.crt; echo ssl=on >> postgresql.conf';
  await execa('docker', ['exec', '-i', '-u', 'postgres', nameOf('db'), 'sh', '-c', install], { input });
  await setHba();

  const running = await attach('tools');
  expect(await psql(isEncryptedSql)).toBe('t');
  expect(await psql(isEncryptedSql, 'sslmode=disable')).toBe('f');
  await expect.poll(running.statements, patience).toHaveLength(2);

  await vi.waitFor(() => psql('select', 'sslmode=require'), { timeout: 5_000 });
  expect(await running.readErrorCode()).toBe('precondition.attach-tls');
});

test('pg_hba.conf that rejects the relay is noticed beforehand, or else at the first connection', async () => {
  const address = await psql('select inet_client_addr()::text');
  await setHba(`host all all ${address} ident`);
  const refused = trace('tools');
  expect(await refused.readErrorCode()).toBe('precondition.attach-hba');
  expect(refused.output.stderr).not.toContain('attaching');

  await setHba(`hostssl all all ${address} reject`);
  const running = await attach('tools');
  await vi.waitFor(() => psql('select'), { timeout: 5_000 });
  expect(await running.readErrorCode()).toBe('precondition.attach-hba');
});

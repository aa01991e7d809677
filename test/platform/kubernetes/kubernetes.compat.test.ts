// @module-tag heavy
// @module-tag slow

import { describe, expect, test, vi } from 'vitest';
import { drillWithWriter, pollOptions, setUpCluster } from './session.ts';

// The manual tests beside this file run every drill, the operators' layouts and the failures of the cluster itself.
const inNamespace = setUpCluster();
const paws = inNamespace('paws');

describe('the included stack on three nodes', { timeout: 400_000 }, () => {
  test('up refuses to overwrite an object of the same name, and otherwise ends with a healthy stack', async () => {
    await paws.kubectl('create namespace paws');
    await paws.kubectl('create configmap redis');
    expect(await paws.run('up')).toMatchObject({ code: 1, stderr: expect.stringContaining('ConfigMap "redis"') });
    await paws.kubectl('delete configmap redis');
    expect(await paws.run('up')).toMatchObject({ code: 0 });
    const { containers, hosts, patroni } = await paws.waitUntilOk();
    expect(containers).toHaveLength(13);
    expect(hosts?.map(({ name, mayLose }) => [name, mayLose])).toEqual([
      ['node1', true],
      ['node2', true],
      ['node3', true],
    ]);
    expect(patroni?.members.map(({ via }) => via)).toEqual(Array(3).fill('port-forward'));
  });

  test("up adds etcd's password to a Secret that lacks it, and the members change to it one by one", async () => {
    const readPasswords = async () => JSON.parse(await paws.kubectl('get secret paws --output json')).data;
    const put = (...env: string[]) => paws.kubectl(['exec', 'etcd-0', '--', 'env', ...env, 'etcdctl', 'put', 'a', 'b']);
    await expect(put('ETCDCTL_USER=')).rejects.toThrow('user name is empty');

    const { etcd: previous, ...others } = await readPasswords();
    await paws.kubectl(['patch', 'secret', 'paws', '--type', 'merge', '--patch', '{"data":{"etcd":null}}']);
    expect(await paws.run('up --yes-remote')).toMatchObject({ code: 0 });
    expect(await readPasswords()).toEqual({ ...others, etcd: expect.not.stringContaining(previous) });
    await paws.kubectl('rollout restart statefulset etcd');
    await paws.kubectl('rollout status statefulset etcd --timeout 180s');
    await paws.waitUntilOk();
    expect(await put()).toContain('OK');
  });

  test('the screen shows the stack, its logs and a console, and switches to another namespace', async () => {
    const screen = paws.open();
    await screen.waitFor(/OK.*sync standby/s, 60_000);
    screen.press('3');
    screen.press('l');
    // The overview shows such lines too.
    await screen.waitFor(/Logs ── patroni-0.*patroni-0 +(×\d+ )?no action/s, 30_000);
    screen.press('Esc');
    await screen.waitFor(/sync standby/);
    screen.press('E');
    await screen.waitFor(/paws=#$/, 30_000);
    screen.press('select 6 * 7 as answer;\r');
    await screen.waitFor(/answer\s+-+\s+42.*paws=#$/s, 30_000);
    screen.press('^D');
    await screen.waitFor(/sync standby/, 30_000);
    screen.press('C');
    await screen.waitFor(/namespace kube-public/, 30_000);
    screen.press('public');
    await screen.waitFor((text) => !text.includes('kube-system'));
    screen.press('Enter');
    await screen.waitFor(/found in namespace kube-public/, 60_000);
  });

  test('the role view shows pods and Patroni, and names what it lacks; it cannot drill', async () => {
    const view = await paws.loginAs('view');
    const { verdict, patroni, containers } = await paws.status('', view);
    expect(verdict.level).toBe('unknown');
    expect(verdict.reasons.map(({ code }) => code)).toContain('engine.not-permitted');
    expect(patroni?.members.map(({ role }) => role).sort()).toEqual(['leader', 'replica', 'sync_standby']);
    expect(containers).toHaveLength(13);
    expect(await paws.drill('patroni-leader-delete', view)).toMatchObject({
      verdict: 'not-run',
      codes: expect.arrayContaining(['precondition.not-permitted']),
    });
  });

  test('a drill needs --yes-remote, and is not run if Pod Security would refuse its helper', async () => {
    expect(await paws.run('drill patroni-leader-delete --yes')).toMatchObject({
      code: 64,
      stderr: expect.stringContaining('on test'),
    });
    await paws.kubectl('label namespace paws pod-security.kubernetes.io/enforce=restricted');
    expect(await paws.drill('redis-master-partition')).toMatchObject({
      verdict: 'not-run',
      codes: ['precondition.pod-security'],
    });
    await paws.kubectl('label namespace paws pod-security.kubernetes.io/enforce-');
  });

  test('with the role drill, deleting the leader is measured through its Service', async () => {
    const { report } = await drillWithWriter(paws, 'patroni-leader-delete', 'patroni', await paws.loginAs('drill'));
    expect(report, report.why).toMatchObject({ verdict: 'passed', services: [{ service: 'paws', lost: 0 }] });
    expect(report.timeline).toContainEqual(
      expect.objectContaining({ source: 'k8s', text: expect.stringContaining('Killing') }),
    );
    await expect.poll(() => paws.runningHelpers(), pollOptions).toBe('');
  });

  test('a crashed Redis master fails over, and the log and the events show both of its runs', async () => {
    await paws.waitUntilOk();
    const report = await paws.drill('redis-master-kill');
    expect(report, report.why).toMatchObject({ verdict: 'passed', healed: true });
    // The runs are chosen by the pod's status, which may still be the old one when the new server answers.
    await vi.waitFor(async () => {
      const { stdout, stderr } = await paws.run(`logs ${report.target} --no-follow`);
      expect(stdout.match(/Ready to accept connections/g), stderr + stdout).toHaveLength(2);
    }, pollOptions);
    const events = (await paws.run('events --json')).stdout
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line));
    const own = events.filter(({ source }) => source === 'k8s').map(({ code }) => code);
    expect(own).toEqual(expect.arrayContaining(['container.killed', 'container.notice']));
  });

  test('a Service that points at a replica makes the stack down', async () => {
    await paws.kubectl('create service clusterip orders-primary --tcp 5432');
    await paws.kubectl('label service orders-primary role=primary');
    await paws.kubectl([
      'set',
      'selector',
      'service',
      'orders-primary',
      `app=patroni,statefulset.kubernetes.io/pod-name=${(await paws.waitUntilOk()).patroni?.members.find(({ role }) => role === 'replica')?.name}`,
    ]);
    await expect.poll(() => paws.codes(), pollOptions).toEqual(['containers.service-not-leader']);
    await paws.kubectl('delete service orders-primary');
  });

  test('down --volumes removes everything that up created', async () => {
    expect(await paws.run('down --volumes --yes-remote')).toMatchObject({ code: 0 });
    const left = () =>
      paws.kubectl('get all,pvc,secret,configmap,pdb,role,endpoints -l app.kubernetes.io/part-of=paws-top -o name');
    await expect.poll(left, pollOptions).toBe('');
  });
});

/** Every drill beside an independent writer, and every fault after paws-top's death. Takes about 20 minutes, as root. */
import { beforeAll, describe, expect, test } from 'vitest';
import { projectStateDir } from '../../../source/platform/state-dir.ts';
import { drillWithWriter, pollOptions, print, setUpCluster } from './session.ts';

const paws = setUpCluster()('paws');
beforeAll(async () => expect(await paws.run('up')).toMatchObject({ code: 0 }));

async function leaderNode(): Promise<string> {
  const { patroni, containers } = await paws.waitUntilOk();
  return containers.find(({ name }) => name === patroni?.leader)?.host ?? '';
}
const resolveId = async (id: string): Promise<string> => (id === 'node-drain' ? `${id}:${await leaderNode()}` : id);

describe('drills', { timeout: 400_000 }, () => {
  test.each([
    ...['delete', 'evict', 'kill', 'pause', 'partition'].map((fault) => `patroni-leader-${fault}`),
    ...['patroni-switchover', 'node-drain', 'redis-master-delete', 'redis-master-partition'],
  ])('%s passes, and its outage is within 300 ms of what an independent writer saw', async (id) => {
    const { report, outageMs, gapMs } = await drillWithWriter(
      paws,
      await resolveId(id),
      id.startsWith('redis') ? 'redis' : 'patroni',
    );
    expect(report, report.why).toMatchObject({ verdict: 'passed', healed: true });
    expect(Math.abs(outageMs - gapMs)).toBeLessThanOrEqual(300);
    expect(await paws.runningHelpers()).toBe('');
  });

  test('no Sentinel is left in a busy loop by the pods that were away', async () => {
    const script = 'export REDISCLI_AUTH=$REDIS_PASSWORD; redis-cli -p 26379 -r 2 -i 2 info cpu';
    for (const pod of ['redis-0', 'redis-1', 'redis-2']) {
      const output = await paws.kubectl(['exec', pod, '-c', 'sentinel', '--', 'sh', '-c', script]);
      const [before = 0, after = 1] = [...output.matchAll(/^used_cpu_user:(\S+)/gm)].map(([, used]) => Number(used));
      expect(after - before).toBeLessThan(0.1);
    }
  });
});

describe('after SIGKILL of paws-top and its watchdog', { timeout: 600_000 }, () => {
  // A deletion, an eviction and a switchover leave nothing to undo, but their writer pod must end.
  test.each([
    'redis-master-kill',
    'redis-master-pause',
    'redis-master-partition',
    'node-drain',
    'patroni-leader-delete',
  ])('the cluster undoes %s by itself, and no helper keeps running', async (id) => {
    const drill = paws.open(['drill', await resolveId(id), '--yes-remote']);
    await drill.waitFor(/k8s: (kill|pause|partition|drain|delete)|recovering/, 120_000);
    await paws.cluster().workstation.sh('pkill -9 -x paws-top');
    const killedAt = performance.now();
    // The journal would make the next command heal, and the verdict degraded.
    await paws.cluster().workstation.run('find', projectStateDir(process.env, ''), '-mindepth', '1', '-delete');
    const running = 'jsonpath={.items[*].status.ephemeralContainerStatuses[*].state.running}';
    await expect
      .poll(async () => (await paws.runningHelpers()) + (await paws.kubectl(`get pods -o ${running}`)), pollOptions)
      .toBe('');
    // The scheduler retries the drained pods only after five minutes.
    expect((await paws.status('--wait --timeout 360')).verdict.level).toBe('ok');
    print(`${id}: healthy ${Math.round((performance.now() - killedAt) / 1_000)} s after the kill`);
  });
});

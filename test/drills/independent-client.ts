import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import type { HostLoad } from '../../source/model/drills/report.ts';
import { containerOf, docker, eventually, project } from '../helpers/stack.ts';
import { checkSpeedGoal } from '../helpers/time-limits.ts';

const script = readFileSync(join(import.meta.dirname, 'outsider.sh'), 'utf8');
/** The address and port of a proxy to write through. */
type ProxyAddress = { readonly host: string; readonly port: number };

export type IndependentClient = {
  /** Stops the client and returns the sorted times (epoch ms) of its acknowledged inserts. */
  stop(): Promise<readonly number[]>;
  /** Removes the client's container, whatever its state. */
  remove(): Promise<void>;
};

/** Starts an independent client in its own container, which writes to PostgreSQL knowing only three addresses and a password. */
export async function startIndependentClient(proxy?: ProxyAddress): Promise<IndependentClient> {
  const name = `${project}-outsider${proxy?.port ?? ''}`;
  const members = await Promise.all(
    ['patroni1', 'patroni2', 'patroni3'].map(async (service) => (await containerOf(service)).inspect()),
  );
  const [first] = members;
  const [network, addresses] = [
    networkOf(first),
    members.map((member) => Object.values(member.NetworkSettings.Networks)[0]),
  ];
  const variables = new Map(
    (first?.Config.Env ?? []).map((text) => text.split(/=(.*)/s).slice(0, 2) as [string, string]),
  );
  const remove = () => removeContainer(name);
  await remove(); // left over from an interrupted run
  const container = await docker.createContainer({
    name,
    Image: 'paws-top/patroni:latest',
    Entrypoint: ['bash', '-c', script, 'outsider.sh'],
    Cmd: proxy === undefined ? addresses.map((address) => address?.IPAddress ?? '') : [proxy.host],
    Env: [
      `PGPORT=${proxy?.port ?? 5432}`,
      `PGUSER=${variables.get('PATRONI_SUPERUSER_USERNAME')}`,
      `PGPASSWORD=${variables.get('PATRONI_SUPERUSER_PASSWORD')}`,
    ],
    Healthcheck: { Test: ['NONE'] },
    HostConfig: { NetworkMode: network, Init: true },
  });
  await container.start();
  const acks = async (): Promise<readonly number[]> => {
    const text = (await container.logs({ stdout: true, stderr: false })).toString();
    return [...text.matchAll(/\d{13}/g)].map(([time]) => Number(time)).sort((a, b) => a - b);
  };
  await eventually(async () => ((await acks()).length >= 20 ? true : null), 20_000);
  return {
    async stop() {
      await container.stop({ t: 15 });
      const { State } = await container.inspect();
      if (State.ExitCode !== 0) throw new Error(`the independent client exited with ${State.ExitCode}`);
      return acks();
    },
    remove,
  };
}

const networkOf = (member: { NetworkSettings: { Networks: object } } | undefined): string =>
  Object.keys(member?.NetworkSettings.Networks ?? {})[0] ?? project;

async function removeContainer(name: string): Promise<void> {
  await docker
    .getContainer(name)
    .remove({ force: true, v: true })
    .catch((error: { statusCode?: number }) => {
      if (error.statusCode !== 404) throw error;
    });
}

/** Returns the longest gap between acknowledgements that ended after `since`, in ms. */
export function longestGap(acks: readonly number[], since: number): number {
  const gaps = acks.map((at, index) => ({ at, ms: at - (acks[index - 1] ?? at) })).filter(({ at }) => at >= since);
  return Math.max(0, ...gaps.map(({ ms }) => ms));
}

/**
 * Asserts that paws-top's downtime is within `toleranceMs` of the longest gap between an observer's sorted times of
 * success. Load can delay either end of that gap as much as it delayed the observer's other samples around it.
 */
export function expectSameDowntime(
  outageMs: number | null,
  times: readonly number[],
  toleranceMs: number,
  load?: HostLoad,
): void {
  const gaps = times.slice(1).map((at, index) => at - (times[index] ?? at));
  const observedMs = Math.max(...gaps);
  const position = gaps.indexOf(observedMs);
  const around = gaps.filter((_, index) => index !== position && Math.abs(index - position) <= 20);
  const jitterMs = Math.max(...around) - 50; // the observers sample every 50 ms
  const loadText = load
    ? `; event-loop delay ${load.eventLoopDelayMs} ms, ${load.runnablePerCore} runnable tasks per core`
    : '';
  const text = `downtime: report ${outageMs} ms, observer ${observedMs} ms with a jitter of ${jitterMs} ms${loadText}`;
  process.stdout.write(`${text}\n`);
  const differenceMs = Math.abs(observedMs - (outageMs ?? Number.NaN));
  expect(differenceMs, text).toBeLessThanOrEqual(toleranceMs + 2 * Math.max(0, jitterMs));
  checkSpeedGoal('difference from an independent measurement of downtime', differenceMs, toleranceMs);
}

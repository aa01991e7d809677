import { setTimeout as pause } from 'node:timers/promises';
import Docker from 'dockerode';
import { expect, onTestFinished } from 'vitest';
import type { Report } from '../../source/model/report.ts';
import { runCli } from './cli.ts';

/** The engine client for tests. It uses DOCKER_HOST, or else Docker's default socket. */
export const docker = new Docker();

/** The project name of this worker's stack (setup/worker-stack.ts). */
export const project = process.env.PAWS_PROJECT ?? 'paws';

/** Selects the test stack explicitly, because a developer's machine may run other stacks too. */
export const projectArgs = ['--project', project];

/** Runs `status --json` once, as a script would. */
export async function status(stack = project): Promise<{ code: number | null; report: Report; ms: number }> {
  const { code, stdout, stderr, ms } = await runCli(['status', '--json', '--project', stack]);
  try {
    return { code, report: JSON.parse(stdout) as Report, ms };
  } catch (error) {
    throw new Error(`status --json printed no JSON, exit ${code}: ${stdout}${stderr}`, { cause: error });
  }
}

/** Matches the codes of the transient reasons that slow responses cause. */
const transientCode = /\.member-(unresponsive|not-polled)$/;

/** Asserts that `status` reports a healthy stack. It retries only for slow responses on a busy machine. */
export async function okReport(stack = project): Promise<Report> {
  const report = await eventually(async () => {
    const { report: now } = await status(stack);
    const { reasons } = now.verdict;
    return reasons.length > 0 && reasons.every(({ code }) => transientCode.test(code)) ? null : now;
  }, 10_000);
  expect(report.verdict).toEqual({ level: 'ok', reasons: [] });
  return report;
}

/** A test that kills paws-top between creating and starting a helper container leaves it, and only the next helper would remove it. */
async function removeUnstartedHelpers(): Promise<void> {
  const filters = { label: [`paws-top.helper=${project}`], status: ['created'] };
  for (const { Id } of await docker.listContainers({ all: true, filters })) {
    await docker.getContainer(Id).remove({ force: true });
  }
}

/** Ensures that this worker's stack is running the profile `full` and is healthy, from any previous state. For `beforeAll`. */
export const ensureStack = (): Promise<void> => ensureProfile('full');

export async function ensureProfile(profile: string): Promise<void> {
  const { report } = await status();
  if (report.verdict?.level !== 'ok' || report.profile !== profile) {
    const { code, stdout, stderr } = await runCli(['up', profile, '--yes', ...projectArgs], { timeoutMs: 590_000 });
    if (code !== 0) throw new Error(`up ${profile}: exit ${code}\n${stdout}\n${stderr}`);
  }
  await removeUnstartedHelpers();
}

/** The first two octets of the addresses in this worker's stack. */
export const subnetPrefix = process.env.PAWS_SUBNET_PREFIX ?? '172.28';

/** Labels of containers started by Compose. The project label is not enough: containers run by hand inherit it from images. */
export const stackLabels = [`com.docker.compose.project=${project}`, 'com.docker.compose.container-number'];

const containers = (): Promise<Docker.ContainerInfo[]> =>
  docker.listContainers({ all: true, filters: { label: stackLabels } });

/** Returns the container of a service in the test stack. */
export async function containerOf(service: string): Promise<Docker.Container> {
  const found = (await containers()).find(({ Labels }) => Labels['com.docker.compose.service'] === service);
  if (found === undefined) throw new Error(`no container for ${service}`);
  return docker.getContainer(found.Id);
}

/** The faults that can be injected into a container, each with its undo. */
const faults = {
  kill: { inject: (target: Docker.Container) => target.kill(), undo: (target: Docker.Container) => target.start() },
  stop: { inject: (target: Docker.Container) => target.stop({ t: 5 }), undo: (target) => target.start() },
  pause: { inject: (target: Docker.Container) => target.pause(), undo: (target) => target.unpause() },
} satisfies Record<string, Record<'inject' | 'undo', (target: Docker.Container) => Promise<unknown>>>;

/** The pending undo steps. All of them must run before the stack can become healthy again. */
const toUndo = new Set<() => Promise<void>>();

/**
 * Injects a fault into a member for the duration of a test. However the test ends, the fault is undone and the stack is
 * awaited until healthy. The returned function undoes the fault earlier.
 */
export async function injectFaultForTest(fault: keyof typeof faults, service: string): Promise<() => Promise<void>> {
  const target = await containerOf(service);
  let undone: Promise<void> | null = null;
  const undo = () => {
    undone ??= (async () => {
      toUndo.delete(undo);
      await faults[fault].undo(target);
    })();
    return undone;
  };
  toUndo.add(undo);
  onTestFinished(async () => {
    await Promise.all([undo(), ...[...toUndo].map((other) => other())]);
    await waitUntilHealthy();
  }, 120_000);
  await faults[fault].inject(target);
  return undo;
}

/** Waits until `status` exits with 0. Returns the time taken, in ms. */
export async function waitUntilHealthy(timeoutMs = 100_000): Promise<number> {
  const begun = performance.now();
  const { code, stdout, stderr } = await runCli(
    ['status', '--wait', '--timeout', String(timeoutMs / 1000), ...projectArgs],
    {
      timeoutMs: timeoutMs + 10_000,
    },
  );
  if (code !== 0) throw new Error(`not within ${timeoutMs} ms: healthy; exit ${code}:\n${stdout}${stderr}`);
  return performance.now() - begun;
}

/**
 * Polls until the callback neither returns null nor throws, and fails on timeout. Attempts are 50 ms apart. After a
 * slow attempt it waits as long as that took (at most 1 s), to leave CPU for other tests.
 */
export async function eventually<T>(attempt: () => Promise<T | null> | T | null, timeoutMs: number): Promise<T> {
  const deadline = performance.now() + timeoutMs;
  for (;;) {
    const begun = performance.now();
    let problem: unknown;
    const answer = await Promise.resolve()
      .then(attempt)
      .catch((error: unknown) => {
        problem = error;
        return null;
      });
    if (answer !== null) return answer;
    if (performance.now() >= deadline) {
      const why = problem instanceof Error ? `: ${problem.message}` : '';
      throw new Error(`not within ${timeoutMs} ms${why}`, { cause: problem });
    }
    const tookMs = performance.now() - begun;
    await pause(tookMs < 300 ? 50 : Math.min(tookMs, 1_000));
  }
}

/** Subscribes to a container's engine events. Each `next` call waits for one more event with that action. */
export async function engineEvents(service: string) {
  const { id } = await containerOf(service);
  const stream = await docker.getEvents({ filters: { container: [id], type: ['container'] } });
  const received: { action: string; at: number }[] = [];
  const waiting = new Set<() => void>();
  let rest = '';
  stream.on('data', (chunk: Buffer) => {
    const lines = (rest + chunk.toString()).split('\n');
    rest = lines.pop() ?? '';
    for (const line of lines.filter(Boolean)) {
      const { Action, timeNano } = JSON.parse(line) as { Action: string; timeNano: number };
      received.push({ action: Action, at: timeNano / 1e6 });
    }
    for (const checkEvents of waiting) checkEvents();
  });
  return {
    /** Resolves with the time of the next event with this action, by the engine's clock (fractional epoch ms). */
    next: (action: string, timeoutMs = 5_000) =>
      new Promise<number>((resolve, reject) => {
        const checkEvents = () => {
          const index = received.findIndex((event) => event.action === action);
          const [event] = index < 0 ? [] : received.splice(index, 1);
          if (event === undefined) return;
          clearTimeout(timer);
          waiting.delete(checkEvents);
          resolve(event.at);
        };
        const timer = setTimeout(() => {
          waiting.delete(checkEvents);
          reject(new Error(`not within ${timeoutMs} ms: the engine's ${action} event`));
        }, timeoutMs);
        waiting.add(checkEvents);
        checkEvents();
      }),
    close: () => (stream as unknown as { destroy(): void }).destroy(),
  };
}

/** Logs in to the stack's etcd at this URL, and returns the header for further requests. */
export async function logInToEtcd(url: string): Promise<{ authorization: string }> {
  const { Config } = await (await containerOf('etcd1')).inspect();
  const password = Config.Env.find((entry) => entry.startsWith('ETCDCTL_PASSWORD='))?.replace(/^\w+=/, '');
  const body = JSON.stringify({ name: 'root', password });
  const response = await fetch(`${url}/v3/auth/authenticate`, { method: 'POST', body });
  if (!response.ok) throw new Error(`cannot log in to etcd: ${await response.text()}`);
  return { authorization: ((await response.json()) as { token: string }).token };
}

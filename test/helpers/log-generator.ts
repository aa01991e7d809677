import { randomUUID } from 'node:crypto';
import Docker from 'dockerode';

const label = 'paws-top.test-logs';

/**
 * The script that writes the lines. At least every 10 ms it writes exactly the lines that are due, so the average rate
 * is exact; the history is written up front. It then sleeps like an idle service until no test can still need it.
 */
const script = `
import sys, time
rate, seconds, history = int(sys.argv[1]), float(sys.argv[2]), int(sys.argv[3])
write = sys.stdout.buffer.write
pad = 'GET /api/orders/7f3a 200 in 12 ms, 3 rows'
templates = sys.argv[4:]
def line(number, ms):
    if templates:
        return templates[number % len(templates)].replace('{n}', '%010d' % number) + '\\n'
    return '%010d at=%d flood %s%s\\n' % (number, ms, 'ERROR ' if number % 1000 == 999 else 'INFO ', pad.ljust(104 - 40, '.'))
def batch(first, end):
    ms = time.time_ns() // 1000000
    write(''.join([line(number, ms) for number in range(first, end)]).encode())
    sys.stdout.buffer.flush()
for first in range(0, history, 1000):
    batch(first, min(first + 1000, history))
total = history + round(rate * seconds)
done = history
begun = time.monotonic()
while done < total:
    due = min(total, history + int((time.monotonic() - begun) * rate))
    if due > done:
        batch(done, due)
        done = due
    time.sleep(0.008)
time.sleep(900)
`;

export type LogGeneratorOptions = {
  /** The Compose project that it joins, by default as the service `flood`. Default: paws. */
  readonly project?: string;
  readonly service?: string;
  /** Default: this machine's engine. */
  readonly docker?: Docker;
  /** Lines per second. */
  readonly rate?: number;
  readonly seconds?: number;
  /** Number of lines written at once, before the rate-limited ones. */
  readonly history?: number;
  /** The lines to write in turn, instead of the usual ones. `{n}` stands for the line's number. */
  readonly templates?: readonly string[];
  /** The container's variables, as `NAME=VALUE`. */
  readonly variables?: readonly string[];
};

export type LogGenerator = {
  readonly container: string;
  readonly service: string;
  /** Total number of lines that it writes. They are numbered from 0. */
  readonly lines: number;
  remove(): Promise<void>;
};

/** Captures the number and write time (epoch ms) of a line of about 105 bytes: `0000012345 at=1763933333123 flood INFO …`. */
export const generatedLinePattern = /(\d{10}) at=(\d{13}) flood/;

/**
 * Starts a disposable container that writes numbered lines at an exact rate, as an extra service of a project. It is
 * not a member of any system, so it does not affect the stack's verdict. The caller must always remove it.
 */
export async function startGenerator(options: LogGeneratorOptions = {}): Promise<LogGenerator> {
  const { project = 'paws', service = 'flood', rate = 0, seconds = 0, history = 0 } = options;
  const { docker = new Docker(), templates = [], variables = [] } = options;
  await removeGenerators({ project, service }); // left over from a killed test run
  const container = await docker.createContainer({
    name: `${project}-${service}-${randomUUID().slice(0, 8)}`,
    Image: 'paws-top/patroni',
    Entrypoint: [],
    Cmd: ['python3', '-c', script, String(rate), String(seconds), String(history), ...templates],
    Env: [...variables],
    Healthcheck: { Test: ['NONE'] },
    StopSignal: 'SIGKILL',
    Labels: {
      [label]: service,
      // Overrides the image's label, which marks it as a member.
      'paws-top.system': 'none',
      'com.docker.compose.project': project,
      'com.docker.compose.service': service,
      'com.docker.compose.oneoff': 'False',
      'com.docker.compose.container-number': '1',
      // Without this label, `docker compose logs` does not recognize the service.
      'com.docker.compose.config-hash': 'none',
    },
    HostConfig: { NetworkMode: 'none', AutoRemove: true },
  });
  const remove = async () => {
    await container.remove({ force: true, v: true }).catch(ignoreAlreadyRemoved);
  };
  try {
    await container.start();
  } catch (error) {
    await remove();
    throw error;
  }
  const { Name } = await container.inspect();
  return { container: Name.slice(1), service, lines: history + Math.round(rate * seconds), remove };
}

/** Removes the generators of one service in one project, or all generators. */
export async function removeGenerators(of?: { readonly project: string; readonly service: string }): Promise<void> {
  const docker = new Docker();
  const wanted = of === undefined ? [label] : [`${label}=${of.service}`, `com.docker.compose.project=${of.project}`];
  const found = await docker.listContainers({ all: true, filters: { label: wanted } });
  await Promise.all(
    found.map(({ Id }) => docker.getContainer(Id).remove({ force: true, v: true }).catch(ignoreAlreadyRemoved)),
  );
}

function ignoreAlreadyRemoved(error: { statusCode?: number }): void {
  // 404: already removed; 409: removal is already in progress.
  if (error.statusCode !== 404 && error.statusCode !== 409) throw error;
}

import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { execa } from 'execa';
import type { TestContext } from 'vitest';
import { createConsoleFinder } from '../../../source/actions/consoles.ts';
import type { SystemName } from '../../../source/base/topology.ts';
import { openConsoleDependencies } from '../../../source/commands/console-dependencies.ts';
import type { Diagnosis } from '../../../source/systems/contract/diagnosis/check.ts';
import { runCli } from '../../helpers/cli.ts';
import { defineForeignStack, type Files, waitForReport } from '../../helpers/foreign-stack.ts';
import { cli } from '../../helpers/pty.ts';
import { type PublicImage, resolveImage } from './stand-ins.ts';

export type Service = {
  readonly image: PublicImage;
  readonly system: SystemName;
  /** The service's other keys in the Compose file. */
  readonly compose: object;
  /** The role or user that the console must be logged in as. */
  readonly user?: string;
};

export type Example = {
  readonly project: string;
  readonly services: Readonly<Record<string, Service>>;
  readonly files?: Files;
};

const userQueries: Partial<Record<SystemName, string>> = {
  postgres: 'select current_user;',
  patroni: 'select current_user;',
  redis: 'acl whoami',
};

/** Starts the example, and does what a new user does: `status`, `doctor`, the consoles, `backup` and a drill. */
export async function checkFirstUse(
  example: Example,
  { expect, onTestFinished, annotate }: TestContext,
): Promise<void> {
  const { project, files } = example;
  const services = Object.entries(example.services);
  const definitions: Record<string, object> = {};
  for (const [name, { image, compose }] of services) {
    const resolved = await resolveImage(image);
    await annotate(`${name} runs ${resolved}`);
    definitions[name] = { image: resolved, ...compose };
  }

  const compose = JSON.stringify({ services: definitions, volumes: { data: {}, cache: {} } });
  const stack = defineForeignStack(project, { ...files, 'compose.yaml': compose });
  onTestFinished(stack.end, 120_000);
  await stack.start();
  const folder = await stack.folder();
  const paws = (...args: string[]) => runCli([...args, '--project', project], { timeoutMs: 170_000 });

  const report = await waitForReport(project, ({ verdict }) => verdict.level === 'ok');
  expect(report.verdict.reasons).toEqual([]);
  for (const [name, { system }] of services) expect(report[system]?.members).toMatchObject([{ name, reading: 'ok' }]);

  const { checks, unread }: Diagnosis = JSON.parse((await paws('doctor', '--json')).stdout);
  expect(checks).toBeGreaterThan(0);
  // An image without a shell has no `stat`, and a busy machine may miss a timeout.
  expect(unread.filter((text) => !/etcd.*`stat`|in time|answer within|while it is not healthy/.test(text))).toEqual([]);

  for (const [name, { system, user }] of services) {
    if (user === undefined) continue;
    const output = await typeInConsole(project, name, system, userQueries[system] ?? '');
    expect(output).toMatch(new RegExp(`^\\s*${user}$`, 'm'));
  }

  if (report.postgres ?? report.patroni) {
    const file = join(folder, 'backup.sql');
    const backup = await paws('backup', file);
    expect(backup.code, backup.stderr).toBe(0);
    expect(readFileSync(file, 'utf8')).toContain('PostgreSQL database cluster dump complete');
  }

  const faults = services.filter(([, { user }]) => user !== undefined).map(([target]) => ({ fault: 'stop', target }));
  // Patroni may take some seconds to stop accepting writes, and a shorter fault is inconclusive.
  const hold = report.patroni ? 'recovered' : '2s';
  const drillFile = join(folder, 'drill.yaml');
  writeFileSync(drillFile, JSON.stringify({ steps: [{ break: faults, hold, 'beyond-tolerance': true }] }));
  const drill = await paws('drill', '--file', drillFile, '--yes', '--json');
  expect(drill.code, drill.stdout.match(/"why": .*/g)?.join('\n') ?? drill.stderr).toBe(0);
}

/** Opens the console as the screen does, but on a pipe instead of a terminal. Returns what it printed. */
async function typeInConsole(project: string, name: string, system: SystemName, input: string): Promise<string> {
  const dependencies = await openConsoleDependencies({
    host: null,
    env: process.env,
    program: [process.execPath, cli],
    project: () => project,
  });
  let output = '';
  const finder = createConsoleFinder(async () => ({
    ...dependencies,
    toolsFor: (id) => ({
      ...dependencies.toolsFor(id),
      async interactive(argv, { env }) {
        const piped = argv.map((arg) => (arg === '-it' ? '-i' : arg));
        output = (await execa('docker', piped, { env, input, all: true, reject: false })).all;
        return { exitCode: 0 };
      },
    }),
  }));

  try {
    const found = await finder.find('client', { name, system, member: name, container: `${project}-${name}-1` });
    await found.run(new AbortController().signal);
    return output;
  } finally {
    dependencies.platform.close();
  }
}

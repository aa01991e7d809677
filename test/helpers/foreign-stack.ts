import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished } from 'vitest';
import type { Report } from '../../source/stack/report.ts';
import { runCli } from './cli.ts';
import { eventually, status } from './stack.ts';

/** The files of a third-party stack by name, including `compose.yaml`. */
export type Files = Readonly<Record<string, string>>;

type Started = {
  readonly folder: string;
  readonly compose: (...args: readonly string[]) => string;
  readonly end: () => void;
};

async function start(project: string, files: Files): Promise<Started> {
  const folder = mkdtempSync(join(tmpdir(), `paws-top-${project}-`));
  for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text, { mode: 0o644 });
  const compose = (...args: readonly string[]): string =>
    execFileSync('docker', ['compose', '--project-name', project, ...args], {
      cwd: folder,
      encoding: 'utf8',
      stdio: 'pipe',
    });
  const end = (): void => {
    compose('down', '--volumes', '--timeout', '0');
    rmSync(folder, { recursive: true });
  };
  compose('up', '--detach');
  return { folder, compose, end };
}

/** Starts a third-party stack for the duration of one test. */
export async function foreignStack(project: string, files: Files): Promise<void> {
  const { end } = await start(project, files);
  onTestFinished(end, 60_000);
}

/** Starts a third-party stack for all tests of a file. */
export function foreignStackForFile(project: string, files: Files) {
  const started = Promise.withResolvers<Started>();
  beforeAll(async () => started.resolve(await start(project, files)));
  afterAll(async () => (await started.promise).end());
  return {
    folder: async (): Promise<string> => (await started.promise).folder,
    compose: async (...args: readonly string[]): Promise<string> => (await started.promise).compose(...args),
    /** Polls `status` until its report satisfies the predicate. */
    waitForReport: (
      predicate: (report: Report) => boolean,
      withinMs = 60_000,
      more: readonly string[] = [],
    ): Promise<Report> =>
      eventually(async () => {
        const { stdout } = await runCli(['status', '--json', '--project', project, ...more]);
        const report = JSON.parse(stdout) as Report;
        return predicate(report) ? report : null;
      }, withinMs),
  };
}

/** Polls `status` until the stack is healthy and returns the report. Fails with the last verdict on timeout. */
export async function waitForHealthyReport(project: string): Promise<Report> {
  let last: Report | null = null;
  const found = await eventually(async () => {
    last = (await status(project)).report;
    return last.verdict.level === 'ok' ? last : null;
  }, 100_000).catch(() => last as Report | null);
  expect(found?.verdict).toEqual({ level: 'ok', reasons: [] });
  return found as Report;
}

/** Minimal etcd and Patroni configurations. */
export const etcdService = `
  etcd:
    image: paws-top/etcd
    command: etcd --data-dir /tmp/etcd --listen-client-urls http://0.0.0.0:2379 --advertise-client-urls http://etcd:2379`;

export const patroniFile = ({ name = 'db', port = 5432, restapi = '' } = {}): string => `
scope: demo
name: ${name}
restapi: { connect_address: "${name}:8008"${restapi} }
etcd3: { hosts: "etcd:2379" }
bootstrap: { dcs: { loop_wait: 1 }, initdb: [ { encoding: UTF8 } ], pg_hba: [ host all all all md5 ] }
postgresql:
  listen: 0.0.0.0:${port}
  connect_address: ${name}:${port}
  data_dir: /tmp/postgres
  bin_dir: /usr/lib/postgresql/15/bin
  parameters: { unix_socket_directories: /tmp, fsync: off }
  authentication: { superuser: { username: postgres, password: hidden1 }, replication: { username: rep, password: hidden2 } }
`;

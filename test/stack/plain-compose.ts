/** Runs members of the included stack with `docker compose` alone, so that only their start scripts protect the data. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { execa } from 'execa';
import { onTestFinished } from 'vitest';
import { type AddressBlock, stackEnvironment } from '../helpers/addresses.ts';
import { eventually } from '../helpers/stack.ts';
import { createTestFolder } from '../helpers/temporary-folder.ts';

const composeFile = join(import.meta.dirname, '../../compose/compose.yaml');
export const passwordNames = ['POSTGRES', 'REPLICATION', 'REWIND', 'PATRONI', 'APP', 'REDIS'];
const password = 'plain-compose';

export const membersOf = (system: string): readonly string[] => [1, 2, 3].map((number) => `${system}${number}`);

/** The stack and its volumes are removed when the calling test ends. */
export function openPlainCompose(block: AddressBlock, variables: Readonly<Record<string, string>> = {}) {
  const env = {
    ...stackEnvironment(block),
    ...Object.fromEntries(passwordNames.map((name) => [`PAWS_${name}_PASSWORD`, password])),
    COMPOSE_PROFILES: 'full',
    ...variables,
  };
  const docker = async (...args: readonly string[]) => (await execa('docker', args, { env, stdin: 'ignore' })).stdout;
  const compose = (...args: readonly string[]) => docker('compose', '--file', composeFile, ...args);
  const containerOf = (service: string): string => `${block.project}-${service}-1`;
  const logins = ['--env', `REDISCLI_AUTH=${password}`, '--env', `PGPASSWORD=${password}`];
  onTestFinished(async ({ task }) => {
    // Only the members' logs show which decision went wrong.
    if (task.result?.state === 'fail') process.stderr.write(`${await compose('logs', '--timestamps', '--tail=150')}\n`);
    await compose('down', '--volumes', '--timeout', '0');
  }, 120_000);

  return {
    docker,
    compose,
    up: (...services: readonly string[]) => compose('up', '--detach', '--no-deps', ...services),
    exec: (service: string, ...command: readonly string[]) =>
      docker('exec', ...logins, containerOf(service), ...command),
    sh: (service: string, script: string) => docker('exec', containerOf(service), 'sh', '-c', script),
    /** Adds a program to a container, which need not run, ahead of the image's program of that name. */
    async installProgram(service: string, name: string, script: string): Promise<void> {
      const folder = createTestFolder();
      writeFileSync(join(folder, name), script, { mode: 0o755 });
      await docker('cp', join(folder, name), `${containerOf(service)}:/usr/local/bin/`);
    },
    async deleteVolumes(...services: readonly string[]): Promise<void> {
      await docker('rm', '--force', ...services.map(containerOf));
      await docker('volume', 'rm', ...services.map((service) => `${block.project}_${service}`));
    },
    /** Waits until the start script of the service's current run has logged a matching line, and returns the match. */
    async waitForLog(service: string, pattern: RegExp): Promise<RegExpExecArray> {
      const startedAt = await docker('inspect', '--format', '{{.State.StartedAt}}', containerOf(service));
      const readLog = () => docker('logs', '--since', startedAt, containerOf(service));
      return eventually(async () => pattern.exec(await readLog()), 90_000);
    },
  };
}

export type PlainCompose = ReturnType<typeof openPlainCompose>;

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { expect, onTestFinished } from 'vitest';
import { stringify } from 'yaml';
import type { toJsonFinding } from '../../../source/model/finding.ts';
import { runCli } from '../../helpers/cli.ts';

export type Services = Readonly<Record<string, object>>;
export type PrintedFinding = ReturnType<typeof toJsonFinding>;

export const image = 'paws-top/backend';
export const runNode = (code: string): readonly string[] => ['node', '-e', `${code}; setInterval(() => {}, 1e6)`];

/** Creates an empty Compose project, which is removed with its images after the test. */
export function createProject(name: string) {
  const cwd = mkdtempSync(join(tmpdir(), `${name}-`));
  const sh = async (script: string): Promise<string> => (await execa('sh', ['-ec', script], { cwd })).stdout;
  const paws = (...args: readonly string[]) => runCli(args, { cwd, timeoutMs: 120_000 });
  onTestFinished(async () => {
    await sh('docker compose down --volumes --rmi local --timeout 0');
    rmSync(cwd, { recursive: true });
  }, 120_000);

  return {
    sh,
    paws,
    /** Each of the `changes` is merged into its service. */
    define(services: Services, changes: Services = {}): void {
      const entries = Object.entries(services).map(([key, service]) => [
        key,
        { ...(!('build' in service) && { image }), stop_signal: 'SIGKILL', ...service, ...changes[key] },
      ]);
      const file = { name, services: Object.fromEntries(entries), volumes: { data: {} }, networks: { back: {} } };
      writeFileSync(join(cwd, 'compose.yaml'), stringify(file));
    },
    async readProblems(...flags: readonly string[]): Promise<readonly PrintedFinding[]> {
      const { stdout } = await paws('status', '--json', ...flags);
      return JSON.parse(stdout).verdict.reasons.filter(({ level }: PrintedFinding) => level !== 'ok');
    },
    /** Runs the commands of a fix as they are printed, and confirms their plans. */
    async follow(fix: string): Promise<void> {
      const commands = fix.match(/\b(?:paws-top|docker) [^&\n]+/g) ?? [];
      expect(commands).not.toEqual([]);
      for (const command of commands) {
        const [program, ...args] = command.trim().split(' ');
        if (program === 'docker') await sh(command);
        else {
          const { code, stdout, stderr } = await paws(...args, '--yes');
          expect(code, stdout + stderr).toBe(0);
        }
      }
    },
  };
}

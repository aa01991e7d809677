/** Runs paws-top in a terminal, in the project's folder. `PAWS_TEST_CLI` names another build. */
import { readdirSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { OwnProject } from '../changes/compose/own-project.ts';
import { type CliResult, runCli } from '../helpers/cli.ts';
import { cli, openTerminal, type PtyTerminal } from '../helpers/pty.ts';
import { type Witness, waitUntil } from './witness.ts';

export const routes = ['tunnel', 'direct'] as const;
export const endings = ['normally', 'with SIGKILL', 'with Ctrl+C', 'with SIGHUP'] as const;
export type Route = (typeof routes)[number];
export type Ending = (typeof endings)[number];

const program = process.env.PAWS_TEST_CLI ?? cli;

export class User {
  readonly project: OwnProject;
  readonly witness: Witness;
  readonly route: Route;
  readonly env: Record<string, string | undefined>;
  hasExited = false;
  #terminal: PtyTerminal | null = null;

  constructor(project: OwnProject, witness: Witness, route: Route) {
    this.project = project;
    this.witness = witness;
    this.route = route;
    const preload = JSON.stringify(join(import.meta.dirname, 'other-hostname.cjs'));
    this.env = {
      PAWS_PROJECT: undefined,
      XDG_STATE_HOME: join(project.folder, '..', 'state'),
      NODE_OPTIONS: route === 'tunnel' ? `--require ${preload}` : undefined,
    };
  }

  get terminal(): PtyTerminal {
    if (this.#terminal === null) throw new Error('paws-top has not been started');
    return this.#terminal;
  }

  start(args: readonly string[]): void {
    const options = { command: process.execPath, cwd: this.project.folder, env: this.env };
    this.#terminal = openTerminal({ ...options, args: [program, ...args] });
    void this.#terminal.exit.then(() => {
      this.hasExited = true;
    });
  }

  /** Runs another command beside it. */
  run(line: string, cwd = this.project.folder): Promise<CliResult> {
    return runCli([program, ...line.split(' ')], { command: process.execPath, cwd, env: this.env });
  }

  async see(shown: RegExp): Promise<void> {
    await this.terminal.waitFor(shown, 45_000);
  }

  async type(keys: string, shown: RegExp): Promise<void> {
    this.terminal.press(keys);
    await this.see(shown);
  }

  async openScreen(service: string | null, ...args: string[]): Promise<void> {
    this.start(args);
    await this.see(/^(?=.*cache +(running|paused))(?=.*(● OK|DEGRADED|DOWN))/s);
    if (service === null) return;
    await this.type(`a/^${service}`, new RegExp(`\\^${service}`));
    this.terminal.press('Enter');
  }

  /** Waits for every process that has inherited our state directory, such as a watchdog. */
  async waitForHelpers(): Promise<void> {
    await waitUntil(async () => {
      const pids = readdirSync('/proc').filter((name) => /^\d+$/.test(name));
      const reads = pids.map((pid) => readFile(`/proc/${pid}/environ`, 'utf8').catch(() => ''));
      return !(await Promise.all(reads)).some((text) => text.includes(`XDG_STATE_HOME=${this.env.XDG_STATE_HOME}`));
    });
  }

  async close(): Promise<void> {
    await this.#terminal?.close();
  }
}

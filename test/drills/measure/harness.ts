import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished } from 'vitest';
import type { DrillReport } from '../../../source/model/drills/report.ts';
import { startCli } from '../../helpers/cli.ts';
import { createTestFolder } from '../../helpers/temporary-folder.ts';

export const listFiles = (folder: string): string[] =>
  readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map(({ parentPath, name }) => join(parentPath, name));

/** Starts `paws-top measure`, with a state directory of its own unless `env` names one. */
export function startMeasure(args: readonly string[], env: Readonly<Record<string, string>> = {}) {
  const state = env.XDG_STATE_HOME ?? createTestFolder();
  const { child, output, closed } = startCli(['measure', ...args], {
    cwd: state,
    env: { ...env, XDG_STATE_HOME: state },
  });
  onTestFinished(() => void child.kill('SIGKILL'));
  const finished = closed.then(([code]) => ({ code, ...output }));

  return {
    child,
    state,
    finished,
    /**
     * Waits for this text on stderr, such as `recovering:` once the command has ended. Events before the fault do not
     * count. The limit outlasts the 30 s of TILT mode, which a Sentinel enters after a stall.
     */
    printed: (text: string) =>
      expect
        .poll(() => output.stderr.replace(/^[\s\S]*?(?=breaking:)/, ''), { timeout: 90_000, interval: 10 })
        .toContain(text),
    /** Needs `--json`. `result` is that of the first route. */
    async report() {
      const { code, stdout, stderr } = await finished;
      expect(stdout, stderr).toMatch(/^\{/);
      const report = JSON.parse(stdout) as DrillReport;
      const [result] = report.systems;
      return { code, report, result, client: result?.client };
    },
  };
}

export type IndependentConnection = { write(id: number): Promise<unknown>; close(): unknown };

/**
 * Writes every 10 ms without any of paws-top's code, and opens another connection when the last one fails or hangs.
 * `longestGapMs` is that between acknowledged writes; with `stored`, between those that survived.
 */
export function startIndependentWriter(connect: () => Promise<IndependentConnection>) {
  const acks: { id: number; at: number }[] = [];
  const opened: IndependentConnection[] = [];
  const idle: IndependentConnection[] = [];
  let sent = 0;
  let inFlight = 0;
  let sentAt = 0;
  let faultAt = 0;

  async function write(id: number): Promise<void> {
    const connection = idle.pop() ?? (await connect());
    if (!opened.includes(connection)) opened.push(connection);
    try {
      await connection.write(id);
    } catch (error) {
      connection.close();
      throw error;
    }
    acks.push({ id, at: performance.now() });
    idle.push(connection);
  }
  const timer = setInterval(async () => {
    if (idle.length === 0 && inFlight > 0 && performance.now() - sentAt < 40) return;
    sentAt = performance.now();
    inFlight += 1;
    await write(sent++).catch(() => {}); // a failed write leaves a gap
    inFlight -= 1;
  }, 10);
  onTestFinished(() => {
    clearInterval(timer);
    for (const connection of opened) connection.close();
  });

  return {
    stop: (): void => clearInterval(timer),
    /** Call it before the fault, so that a stall while paws-top started is not taken for the outage. */
    forgetEarlierGaps(): void {
      faultAt = performance.now();
    },
    longestGapMs(stored?: readonly number[]): number {
      const times = acks.filter(({ id }) => stored?.includes(id) ?? true).map(({ at }) => at);
      const gaps = times.map((at, index) => (at < faultAt ? 0 : at - (times[index - 1] ?? at)));
      return Math.max(...gaps);
    },
  };
}

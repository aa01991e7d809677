/** Watches servers through a --config file: with the built CLI, and in this process for what only the screen offers. */

import { spawn } from 'node:child_process';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect } from 'vitest';
import { loadActionCatalogue } from '../../../source/actions/catalogue.ts';
import type { SystemName } from '../../../source/base/topology.ts';
import { openActionDependencies } from '../../../source/commands/action-dependencies.ts';
import { startDrillMonitor } from '../../../source/commands/drill/drill-monitor.ts';
import { openMonitor } from '../../../source/commands/open-monitor.ts';
import type { DrillReport } from '../../../source/model/drills/report.ts';
import type { Report } from '../../../source/model/report.ts';
import type { StackState } from '../../../source/model/view.ts';
import { toMembersFileAddress } from '../../../source/platform/address.ts';
import type { Probe } from '../../../source/systems/clients/connection.ts';
import { cancelChoice } from '../../../source/systems/contract/actions/preview.ts';
import { createMemberTarget, findMemberAccess } from '../../../source/systems/contract/actions/targets.ts';
import type { ActionDependencies } from '../../../source/systems/contract/actions/types.ts';
import type { Diagnosis } from '../../../source/systems/contract/diagnosis/check.ts';
import { runCli } from '../../helpers/cli.ts';
import { ensureNode } from '../../helpers/programs.ts';
import { cli, openTerminal, plainEnvironment } from '../../helpers/pty.ts';
import { eventually } from '../../helpers/stack.ts';
import { stopProcess } from '../../helpers/stop-process.ts';
import { listUnexplainedCodes } from '../../helpers/time-limits.ts';
import { nodeVersions } from './matrix.ts';
import { createServers, type Servers } from './servers.ts';

/** Limits for one request and for one wait. They only end a failing test, so they allow for a very busy machine. */
export const requestTimeoutMs = 15_000;
export const waitTimeoutMs = 60_000;

/** Matches any version of a release line: `7.2` matches `7.2.11`. */
export const inLine = (version: string): unknown => expect.stringMatching(`^${version.replaceAll('.', '\\.')}\\.`);

export const queryOnce = <T>(probe: Probe<T> | undefined): Promise<T> =>
  probe?.query().finally(() => probe.close()) ?? Promise.reject(new Error('the system has no such probe'));

type ActionOptions = {
  /** The member; omit it for an action on the cluster. */
  readonly on?: string;
  readonly input?: string;
  /** Default: the last one offered that is not `cancel`. */
  readonly choice?: string;
  readonly dependencies?: ActionDependencies;
};

export type WatchedStack = Awaited<ReturnType<typeof watchStack>>;

/** `members` is the content of the --config file. The CLI runs under the Node version `node`. */
export async function watchStack(servers: Servers, members: object, node: string) {
  const config = servers.write('matrix.yaml', JSON.stringify(members));
  const env = plainEnvironment({ XDG_STATE_HOME: join(servers.folder, 'state') });
  const [program, host, project] = [await ensureNode(node), toMembersFileAddress(config), 'matrix'];
  const flags = { host, project, cluster: undefined, interval: 500, readOnly: true, heartbeat: false };
  const { dependencies, close } = await openActionDependencies({
    assertMayChange: async () => {},
    ...{ host, env, project, cluster: null, composeFile: null, program: [program, cli] },
    openDrillMonitor: async () =>
      startDrillMonitor(openMonitor({ flags, env, timeoutMs: requestTimeoutMs, ignoresJournal: true })),
  });

  /** Waits for a state that was read after this call. */
  async function until(isMet: (report: Report, state: StackState) => boolean): Promise<StackState> {
    const since = Date.now();
    const isNewAndMet = (state: StackState) => state.snapshot.at >= since && isMet(state.report, state);
    return dependencies.waitUntil(isNewAndMet, { timeoutMs: waitTimeoutMs, what: String(isMet) }).catch((cause) => {
      const verdict = JSON.stringify(dependencies.stackState()?.report.verdict);
      throw new Error(`${cause.message}; the verdict is ${verdict}\n${servers.logTails()}`);
    });
  }

  async function json<T>(args: readonly string[], command = program): Promise<T> {
    const argv = [cli, ...args, '--json', '--config', config];
    const { stdout, stderr } = await runCli(argv, { command, env, timeoutMs: 2 * waitTimeoutMs });
    // Node's warnings about deprecated or experimental features would appear here.
    expect(stderr).not.toMatch(/Warning:|unrecognized flag|illegal value for flag/);
    if (stdout === '') throw new Error(stderr);
    return JSON.parse(stdout);
  }

  return {
    dependencies,
    close,
    until,
    untilHealthy: () => until(({ verdict, patroni }) => verdict.level === 'ok' && patroni?.canLose !== 0),
    access: (system: SystemName, name: string) => findMemberAccess(dependencies, system, name),

    /** Includes a test write. Runs under the other Node version, so that every row is read under both. */
    async status(): Promise<Report> {
      const other = await ensureNode(nodeVersions.find((version) => version !== node) ?? node);
      return json(['status', '--wait', '--timeout', '60', '--heartbeat'], other);
    },

    /** Runs the doctor, which must be able to read everything but the members' machines. Returns the ids of its findings. */
    async doctor(): Promise<string[]> {
      const { unread, findings } = await json<Diagnosis>(['doctor']);
      // The doctor waits 1.5 s for each answer, which a busy machine can miss whatever the version.
      expect(unread.filter((text) => !/did not answer (in time|within)/.test(text))).toEqual([
        expect.stringContaining('listed by address'),
      ]);
      return findings.map(({ check }) => check);
    },

    /**
     * Runs a drill, which must end with a new leader and without data loss. It cannot write through the `proxies`,
     * because they have no container, and each is a doubt.
     */
    async drill(id: string, system: SystemName, proxies: readonly SystemName[] = []): Promise<DrillReport> {
      const report = await json<DrillReport>(['drill', id, '--yes-remote']);
      const verdict = expect.stringMatching(proxies.length === 0 ? /passed|failed/ : /inconclusive|failed/);
      expect(report, report.why).toMatchObject({ verdict, healed: true });
      expect(listUnexplainedCodes(report), report.why).toEqual(proxies.map(() => 'drill.not-measured'));
      for (const proxy of proxies) expect(report.why).toContain(`${proxy} was not measured`);
      const result = report.systems.find((measured) => measured.system === system);
      expect(result).toMatchObject({ writes: { lost: 0, unexpected: 0 }, leaderAfter: expect.any(String) });
      expect(report.configurations).toHaveProperty(system);
      expect(result?.writes.acked).toBeGreaterThan(0);
      expect(result?.leaderAfter).not.toBe(result?.leaderBefore);
      return report;
    },

    /** Runs `work` once the CLI follows events and `hasHeartbeat` sees its writes. Waits until it has printed all of `codes`. */
    async expectEvents(
      codes: readonly string[],
      hasHeartbeat: () => Promise<boolean>,
      work: () => Promise<unknown>,
    ): Promise<void> {
      const args = [cli, 'events', '--follow', '--json', '--heartbeat', '--config', config];
      const child = spawn(program, args, { env, stdio: ['ignore', 'pipe', 'inherit'] });
      let output = '';
      child.stdout.on('data', (chunk) => (output += chunk));
      const printed = () =>
        output
          .split('\n')
          .slice(0, -1)
          .map((line) => JSON.parse(line).code);
      try {
        await eventually(async () => (await hasHeartbeat()) || null, waitTimeoutMs);
        await work();
        await eventually(() => expect(printed()).toEqual(expect.arrayContaining([...codes])), waitTimeoutMs);
      } finally {
        await stopProcess(child, { signal: 'SIGINT', graceMs: 30_000 });
      }
    },

    /** Opens the screen in a terminal. The caller closes it. */
    openScreen: () => openTerminal({ command: program, args: [cli, '--config', config], env }),

    /** Previews and runs an action as the screen does, once it is available. Rejects if it is refused or fails. */
    async act(id: string, { on, input = '', choice, ...options }: ActionOptions = {}): Promise<string> {
      const action = (await loadActionCatalogue()).find((candidate) => candidate.id === id);
      if (action?.system == null) throw new Error(`unknown action "${id}"`);
      const { system } = action;
      const targetIn = (state: StackState) =>
        on === undefined
          ? { name: system, system, member: null, container: null }
          : createMemberTarget(system, on, state);
      const asSeen = (state: StackState): StackState => options.dependencies?.stackState() ?? state;
      const stackState = asSeen(await until((_, state) => action.unavailable(targetIn(state), asSeen(state)) === null));
      const context = { targets: [targetIn(stackState)], input, stackState, dependencies, ...options };
      const { refused, choices } = await action.preview(context);
      if (refused !== null) throw new Error(`${id} is refused: ${refused}`);
      const chosen = choice ?? choices.findLast((offered) => offered.id !== cancelChoice.id)?.id ?? '';
      return action.run({ ...context, choice: chosen, log: () => {}, signal: AbortSignal.timeout(waitTimeoutMs) });
    },
  };
}

/**
 * Declares a suite for each row, whose tests run in order. `lanes` suites run at a time, because they mostly wait for
 * their servers. `start` starts a row's servers; `declare` gets a function that returns its result.
 */
export function describeRows<Row extends { readonly node: string }, Started extends { readonly stack: WatchedStack }>(
  rows: readonly Row[],
  options: {
    readonly lanes: number;
    readonly title: (row: Row) => string;
    readonly start: (row: Row, servers: Servers) => Promise<Started>;
  },
  declare: (row: Row, started: () => Started & { readonly servers: Servers }) => void,
): void {
  const lanes = Map.groupBy(rows, (_, index) => (index % options.lanes) + 1);
  for (const [lane, rowsOfLane] of lanes) {
    describe(`lane ${lane}`, { concurrent: true }, () => {
      for (const row of rowsOfLane) {
        describe(`${options.title(row)}, Node ${row.node}`, { concurrent: false }, () => {
          let servers: Servers;
          let started: Started;
          beforeAll(async () => {
            servers = createServers();
            started = await options.start(row, servers);
            await started.stack.untilHealthy();
          });
          afterAll(async () => {
            await started?.stack.close();
            await servers.stop();
          });
          declare(row, () => ({ ...started, servers }));
        });
      }
    });
  }
}

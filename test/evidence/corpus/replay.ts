/** Diagnoses a recording on a simulated clock. Only the engine and the servers' answers are replaced. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { beforeEach, vi } from 'vitest';
import { pause } from '../../../source/base/wait.ts';
import { createExplainer } from '../../../source/evidence/explain/explain.ts';
import { createStackInspection, type Inspections, loadInspections } from '../../../source/evidence/inspect.ts';
import { isOneClientsPassword, isUnusedLogin } from '../../../source/evidence/judge/links.ts';
import { entryPointReasons } from '../../../source/evidence/observe/entry-points.ts';
import { ClientWatch } from '../../../source/evidence/watch.ts';
import type { MemberAccess } from '../../../source/model/access.ts';
import type { Report } from '../../../source/model/report.ts';
import type { StackState } from '../../../source/model/view.ts';
import type { LogRange, Platform } from '../../../source/platform/platform.ts';
import { assessSnapshot } from '../../../source/stack/assess.ts';
import { systemNames } from '../../../source/systems/by-system.ts';
import type { SystemInspection } from '../../../source/systems/contract/diagnosis/inspection.ts';
import { runOnSimulatedClock } from '../../helpers/simulated-clock.ts';
import { listGivenFindings, type Recording } from './recording.ts';

/** A command saves counters for the next one, so each test gets a folder of its own. */
export function isolateSavedState(): void {
  beforeEach(() => {
    const folder = mkdtempSync(`${tmpdir()}/paws-corpus-`);
    vi.stubEnv('XDG_STATE_HOME', folder);
    return () => {
      vi.unstubAllEnvs();
      rmSync(folder, { recursive: true });
    };
  });
}

function createPlatform({ logs, listeners }: Recording): Platform {
  const platform = {
    skew: async () => ({ ms: 0 }),
    listeningPorts: async ({ id }: { id: string }) => listeners[id],
    async logs(id: string, { since = '0', tail = Infinity }: LogRange) {
      const from = new Date(Number(since) * 1_000 - 1).toISOString();
      const until = new Date().toISOString();
      const lines = (logs[id] ?? []).filter((line) => line >= from && line <= until).slice(-tail);
      return { stream: [Buffer.from(`${lines.join('\n')}\n`)], framed: false };
    },
  };
  return platform as unknown as Platform;
}

async function loadReplayedInspections(state: StackState, { readings }: Recording): Promise<Inspections> {
  async function read<Value>(key: string): Promise<Value> {
    const reading = readings[key]?.findLast(({ at }) => at <= Date.now()) ?? readings[key]?.[0];
    if (reading === undefined) throw new Error(`${key} was not recorded`);
    return reading.value as Value;
  }

  const inspections = new Map(await loadInspections(state));
  for (const [system, inspection] of inspections) {
    const { log, rules = [], knownErrors = [], stopRequest, steps, loadStatementWork, countCommands } = inspection;
    const work = await loadStatementWork?.();
    const replayed: SystemInspection = {
      log,
      rules: rules.filter((rule) => 'explains' in rule),
      knownErrors,
      ...(stopRequest && { stopRequest }),
      ...(steps && { steps }),
      ...(countCommands && { countCommands: ({ member }) => read(member.name) }),
      ...(work && {
        loadStatementWork: async () => ({ ...work, read: ({ member }, { table }) => read(`${member.name} ${table}`) }),
      }),
    };
    inspections.set(system, replayed);
  }
  return inspections;
}

export async function replay(recording: Recording): Promise<Report> {
  const { snapshot, containers, probed } = recording;
  const state = { snapshot, report: assessSnapshot(snapshot) };
  const inspections = await loadReplayedInspections(state, recording);
  const platform = createPlatform(recording);
  const access = systemNames.flatMap((system) =>
    (snapshot[system] ?? []).map((member) => {
      // Without an endpoint, no rule's fact is read from a server.
      return { member: { ...member, system }, endpoint: null, postgres: { endpoint: null } } as unknown as MemberAccess;
    }),
  );
  const now = () => Date.now();
  const getState = () => ({ platform, details: containers, view: snapshot.engine, discovered: { access } as never });
  const watch = new ClientWatch({ isContinuous: false, getState, now, onEvidence() {}, emit() {} }, () => {});
  const inspect = createStackInspection({ now, readFailovers: async () => [] });

  const links = probed.links ?? [];
  const rows = probed.entryPoints.filter((row) => !isUnusedLogin(row, links) && !isOneClientsPassword(row, links));
  const entryPointFindings = [...inspections].flatMap(([system, { knownErrors = [] }]) =>
    entryPointReasons(
      rows.filter((row) => row.system === system),
      knownErrors,
    ),
  );

  async function diagnose(): Promise<Report> {
    watch.follow(state);
    const input = { ...state, platform, containers, access, logins: [], readLog: watch.readLog };
    const { explanations: _explanations, contexts: _contexts, ...fromLogs } = await inspect(input, inspections);
    const inspected = {
      ...fromLogs,
      ...probed,
      reasons: [...entryPointFindings, ...listGivenFindings(recording), ...fromLogs.reasons],
    };
    // The findings of the recorded probes need their explanations too. The members' settings were not recorded.
    const explained = await createExplainer()({ ...input, access: [], inspections }, inspected);
    await watch.collect(inspections);
    // The probes may end long after the logs were read.
    await pause(10_000);
    watch.setEvidence(explained);
    return assessSnapshot({ ...snapshot, ...watch.read() });
  }
  return runOnSimulatedClock(() => diagnose().finally(() => watch.stop()), snapshot.at);
}

import { buildClientEnvironment } from '../../actions/connections.ts';
import { addUsedDatabases } from '../../actions/console-client.ts';
import { StackError } from '../../base/errors.ts';
import { loadSystemOperations } from '../../changes/operable-systems.ts';
import { assertValidProjectFiles, describeMissingStack } from '../../model/snapshot.ts';
import type { StackState } from '../../model/view.ts';
import type { Monitor } from '../../monitor/types.ts';
import { hasMonitoredTargets } from '../../stack/verdict.ts';
import { systemNames } from '../../systems/by-system.ts';
import type { ClientEnvironment } from '../../systems/clients/connection-strings.ts';
import { runStackDiscovery } from '../../systems/find/stack-discovery.ts';
import { filterConnectionsByCluster } from '../cluster-connections.ts';
import type { CommandDependencies } from '../command-dependencies.ts';
import { conflictingFlagsError } from '../flags.ts';
import { announceProject } from '../target/announce.ts';
import { withStackToChange } from '../target/select.ts';
import type { EnvFlags } from './declaration.ts';
import { formatAsDotenv, formatAsJson, formatForShell } from './env-formats.ts';

/** Implements `paws-top env`. It changes nothing. */
export async function envCommand(dependencies: CommandDependencies<EnvFlags>): Promise<number> {
  const { flags, stdout, stderr } = dependencies;
  if (flags.dotenv && flags.json) throw conflictingFlagsError('cannot use both --dotenv and --json');

  const { variables, notes, state } = await readStackEnvironment(dependencies, 'print connection settings');
  const { level } = state.report.verdict;
  const healthNotes = level === 'ok' ? [] : [`the stack is not ok (${level}), so these settings may not work`];
  const formatAsText = flags.dotenv ? formatAsDotenv : formatForShell;
  const format = flags.json ? formatAsJson : formatAsText;
  const output = format({ variables, notes: [...notes, ...healthNotes] });
  for (const note of output.notes) stderr.write(`paws-top: ${note}\n`);
  await stdout.write(output.text);
  return 0;
}

/** Names the selected stack, and returns how a client connects to it. @throws StackError */
export async function readStackEnvironment(given: CommandDependencies, purpose: string) {
  const dependencies = await withStackToChange(given);
  const monitor = await dependencies.openMonitor(false);
  const { state, ...environment } = await readEnvironment(dependencies, monitor, purpose).finally(monitor.stop);
  const misrouted = state.report.verdict.reasons.filter(({ code }) => code === 'containers.port-misrouted');
  const notes = [...misrouted.map(({ text }) => text), ...environment.notes];
  if (Object.keys(environment.variables).length > 0) return { ...environment, notes, state };
  const why = notes.join('; ') || 'the stack has neither PostgreSQL nor Redis';
  throw new StackError('unreachable.no-client-address', `cannot ${purpose}: ${why}`);
}

async function readEnvironment(
  { flags, stderr }: CommandDependencies,
  monitor: Monitor,
  purpose: string,
): Promise<ClientEnvironment & { readonly isLocal: boolean; readonly state: StackState }> {
  await monitor.refresh();
  const state = monitor.store.get();
  const { platform = null, details = [] } = monitor.readPlatform() ?? {};
  if (state !== null) assertValidProjectFiles(state.snapshot);
  if (state === null || platform === null || !hasMonitoredTargets(state.snapshot))
    throw new StackError('no-engine.no-stack', `cannot ${purpose}: ${describeMissingStack(state?.snapshot)}`);
  announceProject(stderr, state.snapshot.stack);

  const project = flags.project ?? state.snapshot.stack;
  // Without one container's details, the wrong server or database could be chosen. `list` tries again, and then fails.
  const containers = state.snapshot.uninspected === undefined ? details : await platform.list(project);
  // On the monitor's connection, discovery reuses all that it has read for the monitor.
  const discovered = await runStackDiscovery(platform, containers, { project });
  const members = await addUsedDatabases({ access: discovered.access, containers });
  const access = filterConnectionsByCluster(flags.cluster ?? null, members.access, state);
  const systems = await loadSystemOperations(systemNames.filter((name) => state.snapshot[name]));
  return { ...buildClientEnvironment(systems, { ...members, access }, state.report), isLocal: platform.local, state };
}

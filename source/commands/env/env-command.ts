import { buildClientEnvironment } from '../../actions/connections.ts';
import { addUsedDatabases } from '../../actions/console-client.ts';
import { StackError } from '../../base/errors.ts';
import { loadSystemOperations } from '../../changes/operable-systems.ts';
import { assertValidProjectFiles, describeMissingStack } from '../../model/snapshot.ts';
import type { StackState } from '../../model/view.ts';
import { hasMonitoredTargets } from '../../stack/verdict.ts';
import type { ClientEnvironment } from '../../systems/clients/connection-strings.ts';
import { filterConnectionsByCluster } from '../cluster-connections.ts';
import type { CommandDependencies } from '../command-dependencies.ts';
import { openConsoleDependencies } from '../console-dependencies.ts';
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
  const state = await pollOnce(dependencies, purpose);
  announceProject(dependencies.stderr, state.snapshot.stack);
  const environment = await readEnvironment(dependencies, state);
  const misrouted = state.report.verdict.reasons.filter(({ code }) => code === 'containers.port-misrouted');
  const notes = [...misrouted.map(({ text }) => text), ...environment.notes];
  if (Object.keys(environment.variables).length > 0) return { ...environment, notes, state };
  const why = notes.join('; ') || 'the stack has neither PostgreSQL nor Redis';
  throw new StackError('unreachable.no-client-address', `cannot ${purpose}: ${why}`);
}

async function pollOnce({ openMonitor }: CommandDependencies, purpose: string): Promise<StackState> {
  const monitor = await openMonitor(false);
  await monitor.refresh();
  const state = monitor.store.get();
  await monitor.stop();

  if (state !== null) assertValidProjectFiles(state.snapshot);
  if (state !== null && hasMonitoredTargets(state.snapshot)) return state;
  throw new StackError('no-engine.no-stack', `cannot ${purpose}: ${describeMissingStack(state?.snapshot)}`);
}

async function readEnvironment(
  { flags, env, program }: CommandDependencies,
  state: StackState,
): Promise<ClientEnvironment & { readonly isLocal: boolean }> {
  const project = () => flags.project ?? state.snapshot.stack;
  const { platform, discover } = await openConsoleDependencies({
    program,
    host: flags.host ?? null,
    env,
    project,
  });
  const [members, systems] = await Promise.all([discover().then(addUsedDatabases), loadSystemOperations()]).finally(
    () => platform.close(),
  );
  const access = filterConnectionsByCluster(flags.cluster ?? null, members.access, state);
  return { ...buildClientEnvironment(systems, { ...members, access }, state.report), isLocal: platform.local };
}

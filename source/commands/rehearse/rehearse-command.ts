import process from 'node:process';
import { StackError, shellExitCodes } from '../../base/errors.ts';
import { sanitizeLine } from '../../base/format.ts';
import type { DrillReport } from '../../model/drills/report.ts';
import type { RehearsalRequest } from '../../rehearsal/attach/rehearse.ts';
import { createProcessLauncher } from '../../rehearsal/launcher.ts';
import { buildRelayVariables } from '../../rehearsal/relay/variables.ts';
import { rehearsalId, reportRehearsal } from '../../rehearsal/report.ts';
import type { CommandDependencies } from '../command-dependencies.ts';
import { removeInternalVariables } from '../drill/app-flags.ts';
import { drillExitCodes, printDrillResults } from '../drill/drill-results.ts';
import { conflictingFlagsError } from '../flags.ts';
import { runUntilAborted } from '../until-aborted.ts';
import { rejectComposeUp } from './compose-command.ts';
import type { RehearseFlags } from './declaration.ts';
import { openSelectedRelays } from './open-relays.ts';
import { formatRepeatCommand } from './repeat-command.ts';
import { loadRehearsalFile, parseRehearsalSettings } from './settings.ts';

/** These kinds of error keep their own exit codes. Any other error exits as `not-run`. */
const generalErrorKinds = ['usage', 'no-engine', 'not-permitted'];

/** Implements `paws-top rehearse`. `userCommand` is the command that starts the application. Returns the exit code. */
export async function rehearseCommand(dependencies: CommandDependencies<RehearseFlags>): Promise<number> {
  const { flags, stdout, stderr } = dependencies;
  const settings = await loadSettings(dependencies);
  const signal = dependencies.createMutationSignal();
  const env = removeInternalVariables(dependencies.env);
  const request: RehearsalRequest = {
    settings,
    env,
    signal,
    print: (line) => void stderr.write(`${sanitizeLine(line)}\n`),
    formatRepeat: (id) => formatRepeatCommand(process.argv.slice(2), env, id),
  };

  let report: DrillReport;
  try {
    const rehearse = flags.attach.length > 0 ? (await import('./attach.ts')).rehearseServices : rehearseProcess;
    report = await rehearse(dependencies, request);
  } catch (error) {
    if (signal.aborted && error === signal.reason) return shellExitCodes.interrupted;
    if (!(error instanceof StackError) || generalErrorKinds.includes(error.kind)) throw error;
    await dependencies.printError(error);
    return signal.aborted ? shellExitCodes.interrupted : drillExitCodes['not-run'];
  }
  const results = { name: rehearsalId, runs: [report], stepFailures: [], runnable: true, stopped: signal.aborted };
  return printDrillResults(results, flags, stdout);
}

/** Rehearses an application that paws-top starts itself, with variables that lead it to the relays. */
async function rehearseProcess(
  dependencies: CommandDependencies<RehearseFlags>,
  request: RehearsalRequest,
): Promise<DrillReport> {
  const { flags, userCommand: argv } = dependencies;
  const { settings, env: userEnv, signal, print } = request;
  const addresses = flags.typedAddresses ?? [];
  await runUntilAborted(signal, () => rejectComposeUp(dependencies));
  const relays = await runUntilAborted(signal, () => openSelectedRelays(dependencies, addresses));

  for (const { name, address } of relays) print(`relaying port ${address.port} to ${name}`);
  const env = { ...userEnv, ...buildRelayVariables(relays, { ...userEnv, ...flags.envFileVariables }, addresses) };
  const launcher = argv.length === 0 ? null : createProcessLauncher(argv, env, signal);
  const startsProcess = launcher !== null;
  const rowSources = relays.map(({ system, target }) => ({ system, open: target.openRowReader }));
  const options = {
    ...settings,
    argv,
    launcher,
    relays,
    rowSources,
    canBypassRelays: true,
    startsProcess,
    env,
    signal,
    print,
  };
  try {
    return await reportRehearsal(options, request.formatRepeat);
  } finally {
    for (const relay of relays) relay.close();
  }
}

/** @throws StackError `usage` */
async function loadSettings({ flags, userCommand, env }: CommandDependencies<RehearseFlags>) {
  if (flags.markdown && flags.json) throw conflictingFlagsError('cannot use both --markdown and --json');
  const isAttached = flags.attach.length > 0;
  if (isAttached && (userCommand.length > 0 || flags.typedAddresses !== undefined))
    throw conflictingFlagsError('--attach uses a running container and its servers; remove the command or the address');
  const settings = parseRehearsalSettings(flags, await loadRehearsalFile(flags, env));
  if (isAttached || userCommand.length > 0) return settings;

  const isCommand = settings.apps.some((app) => 'write' in app && 'command' in app.write);
  if (isCommand) return settings;
  const hint =
    'as in: -- npm start, or --attach SERVICE. A script or a test needs none, and is given as --app-write CMD';
  throw new StackError('usage.missing-argument', `rehearse requires the application's command, ${hint}`);
}

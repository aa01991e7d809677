import process from 'node:process';
import { StackError, shellExitCodes } from '../../base/errors.ts';
import { sanitizeLine } from '../../base/format.ts';
import { createProcessLauncher } from '../../drills/rehearsal/launcher.ts';
import { rehearsalId, reportRehearsal } from '../../drills/rehearsal/report.ts';
import type { Relay } from '../../drills/relay/relay.ts';
import { buildRelayVariables } from '../../drills/relay/variables.ts';
import type { CommandDependencies } from '../command-dependencies.ts';
import { removeInternalVariables } from '../drill/app-flags.ts';
import { drillExitCodes, printDrillResults } from '../drill/drill-results.ts';
import { conflictingFlagsError } from '../flags.ts';
import { runUntilAborted } from '../until-aborted.ts';
import { openSelectedRelays } from './open-relays.ts';
import { formatRepeatCommand } from './repeat-command.ts';
import { loadRehearsalFile, parseRehearsalSettings } from './settings.ts';

/** These have exit codes of their own. After any other error, the rehearsal was not run. */
const generalErrorKinds = ['usage', 'no-engine', 'not-permitted'];

/** Implements `paws-top rehearse`. `args` is the command that starts the application. Returns the exit code. */
export async function rehearseCommand(dependencies: CommandDependencies): Promise<number> {
  const { flags, env, stdout, stderr } = dependencies;
  const settings = await loadSettings(dependencies);
  const signal = dependencies.createMutationSignal();
  const addresses = flags.typedAddresses ?? [];

  let relays: readonly Relay[];
  try {
    relays = await runUntilAborted(signal, () => openSelectedRelays(dependencies, addresses));
  } catch (error) {
    if (signal.aborted) return shellExitCodes.interrupted;
    if (!(error instanceof StackError) || generalErrorKinds.includes(error.kind)) throw error;
    await dependencies.printError(error);
    return drillExitCodes['not-run'];
  }

  const print = (line: string): void => void stderr.write(`${sanitizeLine(line)}\n`);
  for (const { name, address } of relays) print(`relaying port ${address.port} to ${name}`);
  const userEnv = removeInternalVariables(env);
  const appEnv = { ...userEnv, ...buildRelayVariables(relays, { ...userEnv, ...flags.envFileVariables }, addresses) };
  const launcher = settings.argv.length === 0 ? null : createProcessLauncher(settings.argv, appEnv, signal);
  const options = { ...settings, launcher, relays, areRelaysNamed: addresses.length > 0, env: appEnv, signal, print };
  try {
    const report = await reportRehearsal(options, (id) => formatRepeatCommand(process.argv.slice(2), userEnv, id));
    const results = { name: rehearsalId, runs: [report], stepFailures: [], runnable: true, stopped: signal.aborted };
    return await printDrillResults(results, flags, stdout);
  } finally {
    for (const relay of relays) relay.close();
  }
}

/** @throws StackError `usage` */
async function loadSettings({ flags, args, env }: CommandDependencies) {
  if (flags.markdown && flags.json) throw conflictingFlagsError('cannot use both --markdown and --json');
  const settings = parseRehearsalSettings(flags, await loadRehearsalFile(flags, env));
  if (args.length > 0) return { ...settings, argv: args };

  const isCommand = settings.apps.some((app) => 'write' in app && 'command' in app.write);
  if (isCommand) return { ...settings, argv: [] };
  const hint = 'as in: -- npm start. A script or a test needs none, and is given as --app-write CMD';
  throw new StackError('usage.missing-argument', `rehearse requires the application's command, ${hint}`);
}

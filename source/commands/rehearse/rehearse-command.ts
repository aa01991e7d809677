import process from 'node:process';
import { durationPattern, parseDurationMs } from '../../base/duration.ts';
import { StackError, shellExitCodes } from '../../base/errors.ts';
import { sanitizeLine } from '../../base/format.ts';
import { rehearsalId, reportRehearsal } from '../../drills/rehearsal/report.ts';
import type { Relay } from '../../drills/relay/relay.ts';
import { buildRelayVariables } from '../../drills/relay/variables.ts';
import type { CommandDependencies } from '../command-dependencies.ts';
import { parseAppFlags, removeInternalVariables } from '../drill/app-flags.ts';
import { drillExitCodes, printDrillResults } from '../drill/drill-results.ts';
import { conflictingFlagsError, invalidValueError } from '../flags.ts';
import { runUntilAborted } from '../until-aborted.ts';
import { openSelectedRelays } from './open-relays.ts';
import { formatRepeatCommand } from './repeat-command.ts';

/** These have exit codes of their own. After any other error, the rehearsal was not run. */
const generalErrorKinds = ['usage', 'no-engine', 'not-permitted'];

/** Implements `paws-top rehearse`. `args` is the command that starts the application. Returns the exit code. */
export async function rehearseCommand(dependencies: CommandDependencies): Promise<number> {
  const { flags, env, stdout, stderr } = dependencies;
  const settings = parseSettings(dependencies);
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
  const options = { ...settings, relays, areRelaysNamed: addresses.length > 0, env: appEnv, signal, print };
  try {
    const report = await reportRehearsal(options, (id) => formatRepeatCommand(process.argv.slice(2), userEnv, id));
    const results = { name: rehearsalId, runs: [report], stepFailures: [], runnable: true, stopped: signal.aborted };
    return await printDrillResults(results, flags, stdout);
  } finally {
    for (const relay of relays) relay.close();
  }
}

/** @throws StackError `usage` */
function parseSettings({ flags, args }: CommandDependencies) {
  if (flags.markdown && flags.json) throw conflictingFlagsError('cannot use both --markdown and --json');
  if (!durationPattern.test(flags.settle)) throw invalidValueError('--settle must be a duration, such as 10s or 2m');
  if (args.length === 0)
    throw new StackError('usage.missing-argument', "rehearse requires the application's command, as in: -- npm start");

  const apps = parseAppFlags(flags);
  if (apps.length === 0)
    throw new StackError('usage.missing-argument', 'rehearse requires --app-write and --app-read, or --app');
  const only = flags.only?.split(',') ?? [];
  if (!only.every((name) => /^[\w:-]+$/.test(name)))
    throw invalidValueError('--only must list ids or kinds of trials, such as answer-lost,postgres:outage');
  return { argv: args, apps, only, limitMs: flags.timeout, settleMs: parseDurationMs(flags.settle) };
}

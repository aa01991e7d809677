/**
 * Decides at startup where the stack is: on Kubernetes, at the addresses in a `--config` file or on the command line,
 * or on container engines. The result is returned as `flags.host`. It is also stored in `env`, so that the stack's
 * state directory can be found even while the engine is down. The entry point is `selectHosts`.
 */
import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { logIgnoredError } from '../base/debug.ts';
import { fallbackOnStackError, StackError } from '../base/errors.ts';
import { projectFileNames, startAddressSeparator, startupEnvVarNames } from '../config/startup.ts';
import {
  createEngineSearchContext,
  type EngineAddressCandidate,
  engineAddressCandidates,
  joinEngineAddresses,
  splitEngineAddresses,
} from '../platform/address.ts';
import { selectedEngineEnvVar } from '../platform/state-dir.ts';
import { findSelectingFile, type StartFlags } from './flags.ts';

/** These commands use Compose, which works on a single engine. */
const singleHostCommands: readonly (string | null)[] = ['up', 'down', 'profile'];
/** These commands do not connect to a stack. */
const offlineCommands: readonly (string | null)[] = ['replay', 'keys', 'trust'];

/** These match `kubernetes:` and `hosts:` outside of comments, to avoid loading the YAML parser. */
const kubernetesKeyPattern = /^[^#\n]*\bkubernetes["']?\s*:/m;
const hostsKeyPattern = /^[^#\n]*\bhosts["']?\s*:/m;

/**
 * Selects a Kubernetes namespace, the `--config` file, or the engines from `--host` or else from the project file in
 * this directory. It also applies the Compose flags and `./.env`. With a terminal, it logs in over ssh now, while ssh
 * can still prompt. @throws StackError `usage` for an invalid address
 */
export async function resolveEngineHosts(
  flags: StartFlags,
  command: string | null,
  env: NodeJS.ProcessEnv,
  loadScreen: () => void = () => {},
): Promise<StartFlags> {
  const isLive = flags.from === undefined && !offlineCommands.includes(command); // `--from` reads a recording
  const isWatchdog = flags.deadMan !== undefined;
  if (isLive && !isWatchdog && (await mayUseKubernetes(flags))) {
    const { selectKubernetes } = await import('./kubernetes.ts');
    const selected = await selectKubernetes(flags, command, env);
    if (selected !== null) return selected;
  }

  const { applyComposeFlags, checkConfigOrLoadDotEnv } = await import('./stack/user-files.ts');
  if (isLive) applyComposeFlags(flags, command, env);
  await checkConfigOrLoadDotEnv(flags, command, env);
  // With --config, the parser has already put the file's address in `host`.
  if (flags.config !== undefined) env[selectedEngineEnvVar] = flags.host;
  // The watchdog needs no engine either, because each journal entry names its own.
  if (flags.config !== undefined || isWatchdog) return flags;

  const allowsSeveralHosts = flags.swarm || !singleHostCommands.includes(command);
  const host = flags.host ?? (isLive ? await loadProjectHosts(command, env) : undefined);
  const addresses = host === undefined ? [] : splitEngineAddresses(host);
  if (addresses.length > 1 && !allowsSeveralHosts) {
    throw new StackError('usage.multiple-hosts', `${command} works on one host at a time: select one with --host`);
  }

  const remote = await storeSelectedEngines(host, env);
  if (isLive && remote.length > 0 && process.stdin.isTTY) await logInOverSsh(remote, command, env, loadScreen);
  return { ...flags, host };
}

/** Returns the candidates that are reached over ssh. */
async function storeSelectedEngines(
  host: string | undefined,
  env: NodeJS.ProcessEnv,
): Promise<readonly EngineAddressCandidate[]> {
  const listCandidates = (address: string) => engineAddressCandidates(address, createEngineSearchContext(env));
  const endpoints = host === undefined ? defaultCandidates(env) : splitEngineAddresses(host).flatMap(listCandidates);
  const selected = host === undefined ? await firstUsable(endpoints) : endpoints;
  env[selectedEngineEnvVar] = joinEngineAddresses(selected.map(({ address }) => address));

  const remote = endpoints.filter(({ address }) => address.startsWith('ssh://'));
  const firstAddress = endpoints[0]?.address ?? '';
  env[startupEnvVarNames.remoteEngine] = firstAddress.startsWith('ssh://') ? firstAddress : '';
  return remote;
}

async function logInOverSsh(
  remote: readonly EngineAddressCandidate[],
  command: string | null,
  env: NodeJS.ProcessEnv,
  loadScreen: () => void,
): Promise<void> {
  const { getSshConnection } = await import('../platform/ssh/connection.ts');
  const canPrompt = true;
  // Log in one host at a time, so that ssh prompts do not interleave.
  for (const { address } of remote) {
    if (command === null && process.stdout.isTTY) announceLoginAndPreload(address, loadScreen);
    await getSshConnection(address, env).open(canPrompt).catch(ignoreStackError);
  }
}

/**
 * Whether a flag or the project file mentions Kubernetes, which is checked before that code is loaded. The mere
 * presence of a kubeconfig file never counts, because it may lead to production.
 */
async function mayUseKubernetes(flags: StartFlags): Promise<boolean> {
  if ((flags.kubeContext ?? flags.namespace ?? flags.kubeconfig) !== undefined) return true;
  const path = findSelectingFile(flags);
  if (path === undefined) return false;

  const { readText } = await import('../config/text-file.ts');
  // Ignore a read error here. It is reported later, when the project file is loaded.
  const text = await readText(path).catch(fallbackOnStackError(''));
  return kubernetesKeyPattern.test(text);
}

/** Uses the server addresses from the command line or `--vars-file` if any, or else an engine. @throws StackError */
export async function selectHosts(
  startAddresses: readonly string[] | undefined,
  ...[flags, command, env, loadScreen]: Parameters<typeof resolveEngineHosts>
): Promise<StartFlags> {
  const { isEnvFileForCompose } = await import('./stack/user-files.ts');
  // An empty list means that only `--vars-file` was given, which may turn out to be meant for Compose.
  const isForCompose = startAddresses?.length === 0 && (await isEnvFileForCompose(flags, command, env));
  if (startAddresses === undefined || isForCompose) return resolveEngineHosts(flags, command, env, loadScreen);
  return selectStartAddresses(startAddresses, flags, command, env);
}

/** Selects clusters by the address of one server each, instead of an engine. @throws StackError `usage` */
export async function selectStartAddresses(
  typed: readonly string[],
  flags: StartFlags,
  command: string | null,
  env: NodeJS.ProcessEnv,
) {
  if ([...singleHostCommands, ...offlineCommands, 'init'].includes(command))
    throw new StackError(
      'usage.unexpected-argument',
      `${command} takes no address, neither as an argument nor from a file`,
    );

  const { registerStartAddress } = await import('../config/start-address.ts');
  let addressesInFile: readonly string[] = [];
  let envFileVariables: NodeJS.ProcessEnv = {};
  const [varsFile] = flags.varsFile;
  if (varsFile !== undefined) {
    const { loadEnvFile, readAddressVariables } = await import('../platform/static/env-addresses.ts');
    envFileVariables = await readAddressVariables(varsFile, env);
    addressesInFile = await loadEnvFile(varsFile, env, envFileVariables);
  }

  const typedAddresses = [...typed, ...addressesInFile];
  const addresses = typedAddresses.map((address) => registerStartAddress(address, env));
  const host = [...new Set(addresses)].join(startAddressSeparator);
  env[selectedEngineEnvVar] = host;
  // A command that starts a relay also needs the addresses as typed, with their passwords and driver options.
  const isRelayed = command === 'rehearse' || command === 'relay';
  return { ...flags, host, ...(isRelayed && { typedAddresses, envFileVariables }) };
}

/** Announces the login, because an unresponsive host takes 10 s to time out, and preloads the UI's modules meanwhile. */
function announceLoginAndPreload(address: string, loadScreen: () => void): void {
  process.stderr.write(`paws-top: logging in to ${address}\n`);
  loadScreen();
  void import('./open-monitor.ts');
  void import('../platform/connect.ts');
  void import('../systems/find/stack-discovery.ts');
}

/** Picks the default socket that the connection will use: the first that listens, or else the first that exists. */
async function firstUsable(endpoints: readonly EngineAddressCandidate[]): Promise<readonly EngineAddressCandidate[]> {
  const present = endpoints.filter(({ address }) => existsSync(address.replace('unix://', '')));
  if (present.length > 1) {
    const { findFirstListeningSocket } = await import('../platform/listeners/first-listening.ts');
    const listening = await findFirstListeningSocket(present);
    if (listening !== undefined) return [listening];
  }

  const fallback = present[0] ?? endpoints[0];
  return fallback === undefined ? [] : [fallback];
}

function defaultCandidates(env: NodeJS.ProcessEnv): ReturnType<typeof engineAddressCandidates> {
  try {
    return engineAddressCandidates(null, createEngineSearchContext(env));
  } catch (error) {
    ignoreStackError(error);
    return [];
  }
}

/** Ignores a `StackError`: each command reports a missing engine with its own message and exit code when it connects. */
function ignoreStackError(error: unknown): void {
  if (!(error instanceof StackError)) throw error;
  logIgnoredError('prepare the connection to the engine', error);
}

/** Reads the project file's hosts. An invalid file does not stop `heal`: each journal entry names its own engine. */
async function loadProjectHosts(command: string | null, env: NodeJS.ProcessEnv): Promise<string | undefined> {
  try {
    return await readProjectFileHosts(env);
  } catch (error) {
    if (command !== 'heal' || !(error instanceof StackError)) throw error;
    const { warnOnce } = await import('../base/warnings.ts');
    warnOnce(`${error.message}; ignoring this file and continuing to heal`);
    return undefined;
  }
}

async function readProjectFileHosts(env: NodeJS.ProcessEnv): Promise<string | undefined> {
  const path = projectFileNames.map((name) => resolve(name)).find(existsSync);
  if (path === undefined) return undefined;

  const { readText } = await import('../config/text-file.ts');
  const text = await readText(path);
  if (!hostsKeyPattern.test(text)) return undefined;

  const { parseProjectFile } = await import('../config/project-file.ts');
  const file = parseProjectFile(text, path, env);
  const { hosts } = file;
  if (hosts === undefined) return undefined;

  const { requireTrustedUses } = await import('../trust/found-file.ts');
  await requireTrustedUses(file, ['hosts'], env);
  env[startupEnvVarNames.hostsFile] = path;
  return joinEngineAddresses(hosts);
}

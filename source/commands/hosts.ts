import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { StackError } from '../base/errors.ts';
import { type Candidate, candidates, chosen, hostsIn, joinHosts, projectFileNames } from '../engine/address.ts';
import { engineVariable } from '../engine/state-dir.ts';
import { surroundings } from '../engine/surroundings.ts';
import type { Flags } from './flags.ts';

/** What Compose does, it does on one engine. */
const ofOneHost: readonly (string | null)[] = ['up', 'down', 'profile'];
const withoutEngine: readonly (string | null)[] = ['replay', 'keys'];

/**
 * The flags with the engines that are meant: those of `--host`, else those of the project's file in this folder. With a terminal
 * ssh logs in now, while it can still ask. @throws StackError `usage`: an address that is none would be tried for ever
 */
export async function withHosts(
  flags: Flags,
  command: string | null,
  env: NodeJS.ProcessEnv,
  loadScreen: () => void = () => {},
): Promise<Flags> {
  await (await import('./stack/user-files.ts')).loadUserFiles(flags, command, env);
  if (flags.config !== undefined) env[engineVariable] = flags.host;
  if (flags.config !== undefined || flags.deadMan !== undefined) return flags;
  const isLive = flags.from === undefined && !withoutEngine.includes(command);
  const host =
    flags.host ?? (isLive && (flags.swarm || !ofOneHost.includes(command)) ? await hostsFor(command, env) : undefined);
  const named = host === undefined ? [] : hostsIn(host);
  if (named.length > 1 && ofOneHost.includes(command) && !flags.swarm) {
    throw new StackError('usage', `${command} works on one host at a time: give one --host`);
  }
  const places = host === undefined ? unnamed(env) : named.flatMap((one) => candidates(one, surroundings(env)));
  const selected = host === undefined ? await firstUsable(places) : places;
  env[engineVariable] = joinHosts(selected.map(({ address }) => address));
  const far = places.filter(({ address }) => address.startsWith('ssh://'));
  env[chosen.farEngine] = far[0] === places[0] ? (far[0]?.address ?? '') : '';
  if (isLive && far.length > 0 && process.stdin.isTTY) {
    const { lineTo } = await import('../engine/ssh/line.ts');
    // One after the other, or their questions would mix.
    for (const { address } of far) {
      if (command === null && process.stdout.isTTY) beforeScreen(address, loadScreen);
      await lineTo(address, env).open(true).catch(toldByConnecting);
    }
  }
  return { ...flags, host };
}

/** A silent host takes 10 s, and the quickest login as long as it takes to load what the first data need. */
function beforeScreen(address: string, loadScreen: () => void): void {
  process.stderr.write(`paws-top: logging in to ${address}\n`);
  loadScreen();
  void import('./open-monitor.ts');
  void import('../engine/connect.ts');
  void import('../systems/find/survey.ts');
}

/** Of the usual sockets, the one that will be connected to. */
async function firstUsable(places: readonly Candidate[]): Promise<readonly Candidate[]> {
  const present = places.filter(({ address }) => existsSync(address.replace('unix://', '')));
  const listening =
    present.length > 1
      ? await (await import('../engine/listeners/first-listening.ts')).firstListening(present)
      : undefined;
  return listening === undefined ? [...present, ...places].slice(0, 1) : [listening];
}

function unnamed(env: NodeJS.ProcessEnv): ReturnType<typeof candidates> {
  try {
    return candidates(null, surroundings(env));
  } catch (error) {
    toldByConnecting(error);
    return [];
  }
}

/** Each command has its own words and exit code for an engine that is not there. */
function toldByConnecting(error: unknown): void {
  if (!(error instanceof StackError)) throw error;
}

/** Each journal entry names its own engine, so an invalid file does not stop `heal`. */
async function hostsFor(command: string | null, env: NodeJS.ProcessEnv): Promise<string | undefined> {
  try {
    return await hostsOfProject(env);
  } catch (error) {
    if (command !== 'heal' || !(error instanceof StackError)) throw error;
    (await import('../base/warnings.ts')).warnOnce(`${error.message}; healing without this file`);
    return undefined;
  }
}

async function hostsOfProject(env: NodeJS.ProcessEnv): Promise<string | undefined> {
  const path = projectFileNames.map((name) => resolve(name)).find(existsSync);
  if (path === undefined) return undefined;
  const text = await (await import('../engine/text-file.ts')).readText(path);
  if (!/^[^#\r\n]*\bhosts["']?\s*:/m.test(text)) return undefined;
  const { hosts } = (await import('../engine/project-file.ts')).parseProjectFile(text, path, env);
  if (hosts === undefined) return undefined;
  env[chosen.hostsFile] = path;
  return joinHosts(hosts);
}

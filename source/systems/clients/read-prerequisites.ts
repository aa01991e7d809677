/** Collects what a member needs in order to keep working: certificates, programs, addresses and a correct clock. */
import { posix } from 'node:path';
import { fallbackOnStackError } from '../../base/errors.ts';
import type { ContainerDetails } from '../../platform/container.ts';
import type { ClockSkew, Platform } from '../../platform/platform.ts';
import type { CertificateFile, Program, RequiredProgram } from '../contract/diagnosis/prerequisites.ts';
import { readMemberConfig } from '../find/config.ts';
import type { DiscoveryRules, MemberConfig, ReadContainerFile } from '../find/discovery-types.ts';
import type { ExaminedMember } from './connection.ts';

/**
 * Lists the files that these settings name. `read` returns the value of a setting. `own` settings name a certificate
 * that the member presents, and `authorities` the CAs that it trusts.
 */
export function listCertificateFiles(
  settings: Readonly<Partial<Record<CertificateFile['kind'], readonly string[]>>>,
  read: (setting: string) => string | null | undefined,
): readonly CertificateFile[] {
  const files: CertificateFile[] = [];
  for (const kind of ['own', 'authorities'] as const) {
    for (const setting of settings[kind] ?? []) {
      const path = read(setting);
      // libpq's `system` stands for the CAs of the operating system.
      if (path && path !== 'system') files.push({ setting, path, kind });
    }
  }
  return files;
}

/** Compares a member's clock with ours. `readTime` returns epoch ms, rounded down to `resolutionMs`; null if it cannot. */
export async function measureClock(
  readTime: () => Promise<number | null>,
  resolutionMs = 0,
): Promise<ClockSkew | null> {
  const askedAt = Date.now();
  const time = await readTime();
  const answeredAt = Date.now();
  if (time === null) return null;

  // Compare the middle of the member's clock tick with the middle of our round trip.
  const memberTime = time + resolutionMs / 2;
  const localTime = (askedAt + answeredAt) / 2;
  const roundTripMs = Math.abs(answeredAt - askedAt);
  return { ms: memberTime - localTime, halfTripMs: (roundTripMs + resolutionMs) / 2 };
}

const interpreters = /^(?:(?:ba|da|z)?sh|python[\d.]*|perl|ruby|sudo|env|nice|nohup|exec)$/;
/** `||`, a conditional, a loop, a function, a change of PATH, or a sourced file. */
const shellLogic = /\|\||(?:^|[\s;])(?:if|case|for|while|until)\s|\(\)|\bPATH=|(?:^|[\s;])(?:\.|source)\s/;
const simpleQuotedString = /"[^"\\]*"|'[^']*'/g;
/** A quote, an escape, a comment or a command substitution. The text after it is not parsed. */
const complexSyntax = /["'`\\#]|\$\(/;
const commandSeparator = /&&|[;|]/;
const variableAssignment = /^\w+=/;

/** Whether a word is an absolute path or a bare name, with nothing for the shell to expand. */
const isPlainProgram = (word: string): boolean => /^(?:\/[\w./+@-]+|[a-z_][\w.+-]*)$/i.test(word);

/**
 * Lists the programs that a shell command certainly needs. Whatever only a shell could work out is left out. For
 * example, `sh /a.sh && gzip "%p"` needs `sh`, `/a.sh` and `gzip`.
 */
export function listPrograms(command: string): readonly Program[] {
  // The command may test for a program, or have a fallback.
  if (shellLogic.test(command)) return [];

  // Each quoted string becomes `?`, so that its content is not taken for a separator or a program.
  const [simplePrefix = ''] = command.replace(simpleQuotedString, '?').split(complexSyntax);
  return simplePrefix.split(commandSeparator).flatMap((part): Program[] => {
    const words = part.trim().split(/\s+/);
    const [path = '', argument = ''] = words.filter((word) => !variableAssignment.test(word));
    if (!isPlainProgram(path)) return [];

    const hasScript = interpreters.test(posix.basename(path)) && argument.startsWith('/') && isPlainProgram(argument);
    return hasScript ? [{ path }, { path: argument, isInterpreted: true }] : [{ path }];
  });
}

/** Lists the programs of the command in a setting. The command itself is not kept, because it may hold a secret. */
export const requirePrograms = (
  command: string | null | undefined,
  need: Omit<RequiredProgram, keyof Program>,
): readonly RequiredProgram[] => listPrograms(command ?? '').map((program) => ({ ...program, ...need }));

/** Reads the configuration again, because it can be reloaded without a restart. Null without a container. @throws StackError */
export async function readCurrentConfig(
  { platform, details }: ExaminedMember,
  discovery: DiscoveryRules,
): Promise<MemberConfig | null> {
  if (details === null) return null;

  const atStart = await readMemberConfig(platform, details, discovery);
  // The stack that ships with paws-top writes its files when it starts, so they need not be read again.
  if (atStart.file === null || details.origin.isShipped) return atStart;

  const currentFile = await discovery.readConfigFile(atStart, createContainerFileReader(platform, details));
  return { ...atStart, file: currentFile ?? atStart.file };
}

/** Returns a reader without a cache. A file that cannot be read is null. */
export function createContainerFileReader(platform: Platform, details: ContainerDetails): ReadContainerFile {
  const { id } = details.container;

  const read: ReadContainerFile = async (path) => {
    const absolutePath = posix.resolve(details.workingDirectory || '/', path);
    const text = await platform.readFile?.(id, absolutePath).catch(fallbackOnStackError(null));
    return text ?? null;
  };
  read.list = async (path) => {
    const entries = await platform.listFolder?.(id, path).catch(fallbackOnStackError(null));
    return entries ?? [];
  };

  return read;
}

const parsePort = (address: string): string | undefined => /:(\d+)\/?$/.exec(address.trim())?.[1];

/** Returns the port of an advertised address if none of the comma-separated addresses in `listen` has it. */
export function findDifferingPort(advertised: string, listen: string | null): number | null {
  const port = parsePort(advertised);
  if (port === undefined || listen === null) return null;

  return listen.split(',').map(parsePort).includes(port) ? null : Number(port);
}

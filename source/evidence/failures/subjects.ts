/**
 * Finds the paths, programs and addresses that an error may be about. A wrong guess does no harm, because each of these
 * subjects is examined before anything is said about it.
 */

import { posix } from 'node:path';
import type { ContainerDetails } from '../../platform/container.ts';
import { isUnreached, isUnresolved } from '../../systems/advice/client-errors/network.ts';
import type { Complaint, FileSubject, NetworkSubject, Subject } from './types.ts';

/** The texts and names of errno(3), and what shells and runtimes say in their place. The first match wins. */
const complaints: readonly (readonly [Complaint, RegExp])[] = [
  ['read-only', /read-only file system|EROFS/i],
  [
    'denied',
    /permission denied(?! for | to )|not permitted|EACCES|EPERM|not writable|AccessDenied|unable to open database file|readonly database/i,
  ],
  ['directory', /(?:is|not) a directory|EISDIR|can't find '__main__'/i],
  ['format', /exec format|cannot execute binary|invalid ELF|\\r|\^M|(?:illegal|invalid) option|syntax error: /i],
  [
    'missing',
    /no such file|ENOENT|not found|no module named|(?:not|n't) (?:find|open|exist)|failed opening|unable to access/i,
  ],
];

/** Each captures a name that need not look like a path. */
const namePatterns: readonly (readonly [FileSubject['kind'], RegExp])[] = [
  ['package', /(?:find (?:module|package)|resolve(?: import)?) ['"]((?:@[\w.-]+\/)?\w[\w.-]*)/],
  ['module', /No module named '?(\w+)(?![\w.])/],
  // runc, tini and Node.js.
  ['program', /\b(?:exec:?|spawn) \\*"?([\w./+-]+)\\*"?(?::| failed| E[A-Z]+)/],
  // Shells and env.
  [
    'program',
    /(?:sh|env|\b\d+): (?:can't execute )?['‘]?([\w./+-]+)['’]?: (?:command not|not found|No such|Permission|cannot exec)/,
  ],
];
/**
 * Matches a path with a slash that is not part of a URL, a name in quotes, or a file name after `open ` or `file: `.
 */
const pathPattern =
  /(?<![\w:/.@>)*-])\.{0,2}(?:\/[\w.@+-]*[\w.])+(?<!\w\.)|(?<= ['"‘])[\w.][\w./-]*(?=['"’])|(?<=open |file: )\w[\w./-]*\.\w+/g;
/** A shell and Ruby begin an error with the script that they run. */
const scriptPrefixPattern = /^[\w./-]+(?:: |:\d+:in .*?': )(?=.*:)/;
/** These name the request or the importer, and not what has failed. */
const bystanderPattern =
  /\b(?:client|server|host|referrer): [^,]*,|, (?:host|referrer): .*|\b(?:GET|HEAD|POST|PUT|PATCH|DELETE) \/\S*|imported from \S+/g;

/** Each captures a host, and perhaps a port. */
const addressPatterns: readonly RegExp[] = [
  /(?:ENOTFOUND|EAI_AGAIN|lookup|resolve host:|in upstream|bad address|UnknownHostException:) ['"]?([\w.-]+)/,
  /([\w.-]+) could not be resolved/,
  /([\w.-]+)['"]?,? port[ =](\d+)/,
  /(?<![\w.:-])\[?(::1|\d+(?:\.\d+){3}|[a-z][\w.-]*)\]?:(\d{2,5})\b(?!:\d)(?<!\.(?:go|[jt]s|py|rb|rs|php|java):\d+)/i,
  /\bhttp:\/\/([\w.-]+)(?=[/\s'"]|$)/,
];
const takenPortPattern = /(?:Bind for|listen tcp\d?|host port(?: for)?) ([\d.]+|\[?::\]?):(\d+).*already/;

const findComplaint = (text: string): Complaint | undefined => complaints.find(([, words]) => words.test(text))?.[0];

/** Lists what an error names, the likeliest first. */
export function listSubjects(error: string): readonly Subject[] {
  const text = error.replace(bystanderPattern, '');
  const taken = takenPortPattern.exec(text);
  if (taken !== null) return [{ kind: 'published-port', host: taken[1] ?? '', port: Number(taken[2]) }];

  const address = findAddress(text);
  return address === null ? listFiles(text) : [address];
}

export function findAddress(text: string): NetworkSubject | null {
  const kind = isUnresolved(text) ? 'name' : 'address';
  if (kind === 'address' && !isUnreached(text)) return null;

  const [match = '', host, port] = addressPatterns.map((pattern) => pattern.exec(text)).find(Boolean) ?? [];
  const defaultPort = match.startsWith('http:') ? 80 : null;
  return host === undefined ? null : { kind, host, port: port === undefined ? defaultPort : Number(port) };
}

function listFiles(text: string): readonly FileSubject[] {
  const complaint = findComplaint(text);
  for (const [kind, pattern] of namePatterns) {
    const name = pattern.exec(text)?.[1];
    if (name !== undefined) return [{ kind, name, complaint: complaint ?? 'missing' }];
  }
  if (complaint === undefined) return [];

  // The engine's error names the mount's source on the host first.
  const paths: readonly string[] =
    text
      .replace(/.*to rootfs (?:\S+ )?at /, '')
      .replace(scriptPrefixPattern, '')
      .match(pathPattern) ?? [];
  // A path with a line's number only says where the failed step is written.
  const isLocation = (path: string): boolean => new RegExp(`${RegExp.escape(path)}:\\d`).test(text);
  const absolute = paths.filter((path) => path.startsWith('/'));
  const name = absolute.find((path) => !isLocation(path)) ?? absolute[0] ?? paths[0];
  return name === undefined ? [] : [{ kind: 'path', name, complaint }];
}

/** Lists the files that can cause an error without being its subject: the scripts that ran, and the mounted files. */
export function listSuspects(
  error: string,
  { argv, mounts = [], workingDirectory }: ContainerDetails,
): readonly FileSubject[] {
  const complaint = findComplaint(error);
  if (complaint === undefined) return [];
  // Older versions of runc do not name the program.
  if (error.includes('exec user process')) return [{ kind: 'program', name: argv[0] ?? '', complaint }];
  if (complaint === 'directory') {
    const files = mounts.filter(({ destination }) => /\.\w{2,}$/.test(posix.basename(destination)));
    return files.map(({ destination }) => ({ kind: 'path', name: destination, complaint }));
  }

  // SQLite does not name its file.
  if (complaint === 'denied' && error.includes(' database')) {
    const folders = mounts.filter(({ isReadOnly, destination }) => !isReadOnly && destination !== workingDirectory);
    if (folders.length === 1) return folders.map(({ destination }) => ({ kind: 'path', name: destination, complaint }));
  }

  const words = [error, ...argv].flatMap((text) => text.split(/[\s:;&'"]+/));
  const scripts = words.filter(
    (word) => /\.sh$|entrypoint$/.test(word) || (complaint === 'format' && word.includes('/')),
  );
  return [...new Set(scripts)].map((name) => ({ kind: 'script', name, complaint }));
}

/** A health check often hides its errors, or omits the address, so its command is searched too. */
export function listCheckSubjects(argv: readonly string[]): readonly Subject[] {
  const command = argv.join(' ');
  const name = /^(?:sh -c )?(curl|wget|nc) /.exec(command)?.[1];
  if (name === undefined) return [];

  const address = findAddress(`cannot connect: ${command}`);
  return [{ kind: 'program', name, complaint: 'missing' }, ...(address === null ? [] : [address])];
}

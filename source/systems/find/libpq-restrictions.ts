/** Honours or refuses each of libpq's security options (PostgreSQL manual, "Parameter Key Words" and "SSL Support"). */
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { existsSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { logIgnoredError } from '../../base/debug.ts';
import { fallbackOnStackError, StackError } from '../../base/errors.ts';
import { omitNullish } from '../../base/fields.ts';
import { sanitizeLine } from '../../base/format.ts';
import { type AuthMethod, authMethods, type LibpqRestrictions, tlsVersions } from '../../base/ssl-modes.ts';
import { warnOnce } from '../../base/warnings.ts';
import {
  type LibpqSettings,
  rejectUnknownSecurityOptions,
  unsupportedOptionError,
} from '../../config/libpq-options.ts';
import { readText } from '../../config/text-file.ts';

/** Reads the file that an option names. @throws StackError */
export type ReadOptionFile = (path: string, option: string) => Promise<string>;

/** @throws StackError `usage` that names the option which is invalid or cannot be honoured */
export async function resolveLibpqRestrictions(
  options: LibpqSettings,
  read: ReadOptionFile,
): Promise<LibpqRestrictions> {
  rejectUnknownSecurityOptions(options);
  if (options.sslcrldir)
    throw unsupportedOptionError('sslcrldir', 'put the lists into one file, and name it in sslcrl');
  if (parseChoice(options, 'gssencmode', ['disable', 'prefer', 'require']) === 'require')
    throw unsupportedOptionError('gssencmode=require', 'use sslmode=verify-full instead');
  if (options.min_protocol_version && options.min_protocol_version !== '3.0')
    throw unsupportedOptionError('min_protocol_version');

  const certificateMode = parseChoice(options, 'sslcertmode', ['disable', 'allow', 'require']);
  if (certificateMode === 'require') throw unsupportedOptionError('sslcertmode=require');

  return omitNullish({
    channelBinding: parseChoice(options, 'channel_binding', ['disable', 'prefer', 'require']),
    authMethods: options.require_auth ? parseRequireAuth(options.require_auth) : null,
    minVersion: parseTlsVersion(options, 'ssl_min_protocol_version'),
    maxVersion: parseTlsVersion(options, 'ssl_max_protocol_version'),
    isDirect: parseChoice(options, 'sslnegotiation', ['postgres', 'direct']) === 'direct' || null,
    omitsSni: (options.sslsni !== undefined && !options.sslsni.startsWith('1')) || null,
    requiresPeer: Boolean(options.requirepeer) || null,
    crl: options.sslcrl ? await readRevocationLists(options.sslcrl, read) : null,
    certificate: certificateMode === 'disable' ? null : await readClientCertificate(options, read),
  });
}

/** Like `resolveLibpqRestrictions`, with files on this machine. `folder` has libpq's default files. */
export async function resolveLocalRestrictions(options: LibpqSettings, folder: string): Promise<LibpqRestrictions> {
  const findDefault = (name: string): string | undefined =>
    existsSync(join(folder, name)) ? join(folder, name) : undefined;
  const sslcrl = options.sslcrl || findDefault('root.crl');
  const sslkey = options.sslkey || findDefault('postgresql.key');
  const restrictions = await resolveLibpqRestrictions({ ...options, sslcrl, sslkey }, readLocalFile);

  const sslcert = findDefault('postgresql.crt');
  if (sslcert === undefined || options.sslcert || options.sslcertmode === 'disable') return restrictions;

  const certificate = await readFoundCertificate({ sslcert, sslkey }, readLocalFile);
  return certificate === null ? restrictions : { ...restrictions, certificate };
}

const invalidOptionError = (name: string, problem: string): StackError =>
  new StackError('usage.invalid-option', sanitizeLine(`invalid ${name}: ${problem}`));

function parseChoice<const T extends string>(options: LibpqSettings, name: string, choices: readonly T[]): T | null {
  if (options[name] === undefined) return null;
  const choice = choices.find((candidate) => candidate === options[name]);
  if (choice === undefined) throw invalidOptionError(name, `use one of ${choices.join(', ')}`);
  return choice;
}

function parseTlsVersion(options: LibpqSettings, name: string): LibpqRestrictions['minVersion'] | null {
  const version = options[name]?.replace(/^tlsv/i, 'TLSv');
  return version ? parseChoice({ [name]: version }, name, tlsVersions) : null;
}

/** Returns the allowed methods. `md5,gss` allows only those two, and `!md5,!gss` allows all others. */
function parseRequireAuth(list: string): readonly AuthMethod[] {
  const items = list.split(',');
  const isNegated = list.startsWith('!');
  const named = items.map((item) => item.replace(/^!/, ''));
  if (items.some((item) => item.startsWith('!') !== isNegated))
    throw invalidOptionError('require_auth', 'put a ! before all methods or before none');
  if (named.some((name) => !authMethods.some((method) => method === name)))
    throw invalidOptionError('require_auth', `list some of ${authMethods.join(', ')}`);
  return authMethods.filter((method) => named.includes(method) !== isNegated);
}

/** Returns each revocation list in the file separately, because Node reads only the first one in a PEM text. */
async function readRevocationLists(path: string, read: ReadOptionFile): Promise<readonly string[]> {
  const pem = await read(path, 'sslcrl');
  const lists = pem.match(/-----BEGIN X509 CRL-----[^-]+-----END X509 CRL-----/g);
  if (lists === null) throw invalidOptionError('sslcrl', `${path} contains no revocation list in PEM format`);
  return lists;
}

/** Reads a certificate that the user did not give to paws-top. The server may not need it, so a failure only warns. */
export function readFoundCertificate(
  files: LibpqSettings,
  read: ReadOptionFile = (path) => readText(path),
): Promise<NonNullable<LibpqRestrictions['certificate']> | null> {
  return readClientCertificate(files, read).catch((error: unknown) => {
    if (error instanceof StackError) warnOnce(sanitizeLine(`${files.sslcert} is ignored: ${error.message}`));
    return fallbackOnStackError(null)(error);
  });
}

async function readClientCertificate(
  { sslcert, sslkey }: LibpqSettings,
  read: ReadOptionFile,
): Promise<NonNullable<LibpqRestrictions['certificate']> | null> {
  if (!sslcert) return null;
  if (!sslkey) throw invalidOptionError('sslcert', 'name its private key in sslkey');

  const cert = await read(sslcert, 'sslcert');
  const key = await read(sslkey, 'sslkey');
  if (key.includes('ENCRYPTED')) throw unsupportedOptionError('sslpassword', 'give sslkey a key that is not encrypted');
  if (!isKeyPair(cert, key))
    throw invalidOptionError('sslcert', `${sslcert} and ${sslkey} must be a certificate and its key in PEM format`);
  return { cert, key, files: { cert: sslcert, key: sslkey } };
}

function isKeyPair(cert: string, key: string): boolean {
  try {
    return new X509Certificate(cert).checkPrivateKey(createPrivateKey(key));
  } catch (error) {
    logIgnoredError('load the client certificate and its key', error);
    return false;
  }
}

const readLocalFile: ReadOptionFile = async (path, option) => {
  const text = await readText(path).catch((error: unknown) => {
    throw error instanceof StackError ? invalidOptionError(option, error.message) : error;
  });
  if (option !== 'sslkey' || process.platform === 'win32') return text;

  // As in libpq, only a key that root owns may be readable by its group.
  const { uid, mode } = statSync(path);
  const forbiddenBits = uid === 0 ? 0o037 : 0o077;
  if (mode & forbiddenBits) throw invalidOptionError(option, `others can access ${path}; run chmod 600`);
  return text;
};

/**
 * Collects what a Redis server or Sentinel will need after a restart or failover: its clock, certificate files,
 * scripts, and a working replication password.
 */

import { createHash } from 'node:crypto';
import { StackError } from '../../../base/errors.ts';
import { arrayOrEmpty, numberOrNull, stringOrEmpty, stringOrNull, type UnknownRecord } from '../../../base/fields.ts';
import type { MemberAccess } from '../../../model/access.ts';
import type { Finding } from '../../../model/finding.ts';
import { createObstacle, createReason } from '../../../model/member-reasons.ts';
import type { ExaminedMember } from '../../clients/connection.ts';
import { listCertificateFiles, measureClock } from '../../clients/read-prerequisites.ts';
import type { InspectionContext, PrerequisiteReader } from '../../contract/diagnosis/inspection.ts';
import type { CertificateFile, RequiredProgram } from '../../contract/diagnosis/prerequisites.ts';
import { optionValue } from '../../find/command.ts';
import { readMemberConfig, stringAtPath } from '../../find/config.ts';
import type { DiscoveryRules } from '../../find/discovery-types.ts';
import { redisDiscovery, sentinelDiscovery } from '../discovery.ts';
import { listMissingMasterauth, type PasswordUse } from '../masterauth.ts';
import { parseInfoReply, type RedisCommand } from '../probes/client.ts';
import { type RedisReader, withRedisReader } from '../probes/reader.ts';
import { createHostNamesNote, mayLoseNames } from '../sentinel/host-names.ts';
import { redisReplyToObject } from '../sentinel/probe.ts';
import { withRedisSession } from './client-probe.ts';
import { findUnwritableFolder } from './sentinel-config.ts';

const certificateSettings = { own: ['tls-cert-file', 'tls-client-cert-file'], authorities: ['tls-ca-cert-file'] };

/** Returns null if the command is renamed, denied or too new. @throws StackError */
async function sendIfAllowed(reader: RedisReader, command: RedisCommand): Promise<unknown> {
  try {
    const [reply] = await reader.send(command);
    return reply;
  } catch (error) {
    if (error instanceof StackError && ['rejected', 'unauthorized'].includes(error.kind)) return null;
    throw error;
  }
}

const readSettings = async (reader: RedisReader, pattern: string): Promise<UnknownRecord> =>
  redisReplyToObject(await sendIfAllowed(reader, ['config', 'get', pattern]));

/** Reads the clock from INFO, as a Sentinel has no TIME. `reader` must be connected, or the login skews the timing. */
async function readServerInfo(reader: RedisReader) {
  let info: ReadonlyMap<string, string> = new Map();
  const clock = await measureClock(async () => {
    const reply = await sendIfAllowed(reader, ['info', 'server']);
    info = parseInfoReply(stringOrEmpty(reply));
    const microseconds = numberOrNull(info.get('server_time_usec'));
    return microseconds === null ? null : microseconds / 1_000;
  });
  return { clock, configFile: info.get('config_file') ?? '' };
}

/** With TLS, opens a new connection, because only a handshake shows the certificate that a member presents now. */
function readWithHandshake<T>(access: MemberAccess, use: (reader: RedisReader) => Promise<T>): Promise<T> {
  return access.tls ? withRedisSession(access, use) : withRedisReader(access, use);
}

/** Lists the certificates from the configuration instead of asking the member, which an expired certificate would prevent. */
async function listConfiguredCertificates(
  { platform, details }: ExaminedMember,
  discovery: DiscoveryRules,
): Promise<readonly CertificateFile[]> {
  if (details === null) return [];

  const { args, file } = await readMemberConfig(platform, details, discovery);
  const read = (setting: string) => optionValue(args, setting) ?? stringAtPath(file, setting);
  return Number(read('tls-port')) > 0 ? listCertificateFiles(certificateSettings, read) : [];
}

const isHealthy = (target: ExaminedMember, { members, hasKnownProblem }: InspectionContext): boolean =>
  members.includes(target) && !hasKnownProblem(target.access.member.system, target.access.member.name);

export const readRedisPrerequisites: PrerequisiteReader = async (target, context) => {
  if (!isHealthy(target, context))
    return { certificateFiles: await listConfiguredCertificates(target, redisDiscovery) };

  const { name } = target.access.member;
  const status = context.snapshot.redis?.find((node) => node.name === name)?.reading.value;
  if (status == null || status.infoRefusal !== undefined) return {};

  return readWithHandshake(target.access, async (reader) => {
    const tls = await readSettings(reader, 'tls-*');
    const { clock } = await readServerInfo(reader);
    const mayChangeRole = context.snapshot.sentinel?.length && (status.role === 'slave' || status.replicas.length > 0);
    const obstacle = mayChangeRole ? await findLoginObstacle(reader, name) : null;
    const hasTls = Number(tls['tls-port']) > 0;
    const readTlsSetting = (setting: string): string | null => stringOrNull(tls[setting]);
    const certificateFiles = hasTls ? listCertificateFiles(certificateSettings, readTlsSetting) : [];

    return { clock, certificateFiles, findings: obstacle === null ? [] : [obstacle] };
  });
};

/**
 * Checks whether a node could log in to a new master. Trying that could cause a rejected login, so masterauth is
 * compared with the password hashes of the node's own user (redis.io, "ACL GETUSER"). That user can stand in for the
 * master's: with Sentinels any node may become the master, so all need the same users.
 */
async function findLoginObstacle(reader: RedisReader, member: string): Promise<Finding | null> {
  const { masterauth } = await readSettings(reader, 'masterauth');
  const password = stringOrEmpty(masterauth);
  if (password === '') return null; // it is not set, or may not be read

  const { masteruser } = await readSettings(reader, 'masteruser');
  const name = stringOrEmpty(masteruser) || 'default';
  const { flags, passwords } = redisReplyToObject(await sendIfAllowed(reader, ['acl', 'getuser', name]));
  if (passwords === undefined || arrayOrEmpty(flags).includes('nopass')) return null;

  const passwordHash = createHash('sha256').update(password).digest('hex');
  if (arrayOrEmpty(passwords).includes(passwordHash)) return null;

  const text = `could not log in to replicate after a failover or restart: its masterauth is not a password of the user ${name}`;
  return createObstacle(
    'redis',
    member,
    text,
    `On ${member}, run \`CONFIG SET masterauth PASSWORD\` and \`CONFIG REWRITE\`.`,
  );
}

/**
 * Reads which passwords are set. A setting that may not be read causes no finding: masterauth then counts as set, and
 * requirepass as not set.
 */
export async function readPasswordUse(reader: RedisReader, member: string): Promise<PasswordUse> {
  const { masterauth } = await readSettings(reader, 'masterauth');
  const { requirepass } = await readSettings(reader, 'requirepass');
  return { member, masterauthSet: masterauth !== '', requirepassSet: stringOrEmpty(requirepass) !== '' };
}

/** Reports a missing masterauth as a note rather than a problem, because the first failover still works. */
export function listMasterauthNotes(
  nodes: readonly PasswordUse[],
  { snapshot }: InspectionContext,
): readonly Finding[] {
  const text = 'could not replicate after a failover: the nodes require a password, and it has no masterauth';
  const members = listMissingMasterauth(nodes, snapshot);
  return members.map((member) => createReason('redis.masterauth', 'ok', member, `${member} ${text}`));
}

export const readSentinelPrerequisites: PrerequisiteReader = async (target, context) => {
  const certificateFiles = await listConfiguredCertificates(target, sentinelDiscovery);
  if (!isHealthy(target, context)) return { certificateFiles };

  return readWithHandshake(target.access, async (reader) => {
    const reply = await sendIfAllowed(reader, ['sentinel', 'masters']);
    const masters = arrayOrEmpty(reply).map(redisReplyToObject);
    const { clock, configFile } = await readServerInfo(reader);
    const findings = await context.unchecked.attempt(
      `whether ${target.access.member.name} can save its configuration`,
      () => findUnwritableFolder(target, configFile),
    );
    const notes = await findHostNameUse(reader, target);
    return {
      certificateFiles,
      programs: masters.flatMap(listScripts),
      clock,
      findings: [...(findings ?? []), ...notes],
    };
  });
};

async function findHostNameUse(reader: RedisReader, sentinel: ExaminedMember): Promise<readonly Finding[]> {
  if (!mayLoseNames(sentinel)) return [];
  const reply = await sendIfAllowed(reader, ['sentinel', 'config', 'get', 'resolve-hostnames']);
  return redisReplyToObject(reply)['resolve-hostnames'] === 'yes'
    ? [createHostNamesNote(sentinel.access.member.name)]
    : [];
}

const consequenceByScript = {
  'client-reconfig-script': 'could not redirect clients in a failover',
  'notification-script': 'cannot send notifications',
};

/** A Sentinel checks its scripts only when they are configured, and does not start again without them (sentinel.conf). */
function listScripts(master: UnknownRecord): readonly RequiredProgram[] {
  return Object.entries(consequenceByScript)
    .map(([setting, consequence]) => ({
      setting,
      consequence,
      path: stringOrEmpty(master[setting]),
      blocksFailover: false,
    }))
    .filter(({ path }) => path.startsWith('/'));
}

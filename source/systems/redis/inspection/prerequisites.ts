/** Collects what a Redis server or Sentinel will need after a restart or failover: its clock, certificates and scripts. */

import { arrayOrEmpty, numberOrNull, stringOrEmpty, type UnknownRecord } from '../../../base/fields.ts';
import type { MemberAccess } from '../../../model/access.ts';
import type { ExaminedMember } from '../../clients/connection.ts';
import { listCertificateFiles, measureClock } from '../../clients/read-prerequisites.ts';
import type { InspectionContext, PrerequisiteReader } from '../../contract/diagnosis/inspection.ts';
import type { CertificateFile, RequiredProgram } from '../../contract/diagnosis/prerequisites.ts';
import { optionValue } from '../../find/command.ts';
import { readMemberConfig, stringAtPath } from '../../find/config.ts';
import type { DiscoveryRules } from '../../find/discovery-types.ts';
import { nullIfRefused, readInfo, readSettings } from '../diagnosis/facts.ts';
import { redisDiscovery, sentinelDiscovery } from '../discovery.ts';
import { type RedisReader, withRedisReader } from '../probes/reader.ts';
import { redisReplyToObject } from '../sentinel/probe.ts';
import { withRedisSession } from './client-probe.ts';

const certificateSettings = { own: ['tls-cert-file', 'tls-client-cert-file'], authorities: ['tls-ca-cert-file'] };

const listCertificates = (read: (setting: string) => string | null | undefined): readonly CertificateFile[] =>
  Number(read('tls-port')) > 0 ? listCertificateFiles(certificateSettings, read) : [];

/** Reads the clock from INFO, as a Sentinel has no TIME. `reader` must be connected, or the login skews the timing. */
const readClock = (reader: RedisReader) =>
  measureClock(async () => {
    const info = await readInfo(reader, 'server').catch(nullIfRefused);
    const microseconds = numberOrNull(info?.server_time_usec);
    return microseconds === null ? null : microseconds / 1_000;
  });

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
  return listCertificates((setting) => optionValue(args, setting) ?? stringAtPath(file, setting));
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
    const settings = await readSettings(reader).catch(nullIfRefused);
    return { clock: await readClock(reader), certificateFiles: listCertificates((setting) => settings?.[setting]) };
  });
};

export const readSentinelPrerequisites: PrerequisiteReader = async (target, context) => {
  const certificateFiles = await listConfiguredCertificates(target, sentinelDiscovery);
  if (!isHealthy(target, context)) return { certificateFiles };

  return readWithHandshake(target.access, async (reader) => {
    const [masters] = (await reader.send(['sentinel', 'masters']).catch(nullIfRefused)) ?? [];
    const programs = arrayOrEmpty(masters).map(redisReplyToObject).flatMap(listScripts);
    return { certificateFiles, programs, clock: await readClock(reader) };
  });
};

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

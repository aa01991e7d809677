import { isUnknownRecord, recordOrEmpty, stringOrEmpty, type UnknownRecord } from '../../../base/fields.ts';
import { sanitizeLine } from '../../../base/format.ts';
import type { MemberAccess } from '../../../model/access.ts';
import type { Platform } from '../../../platform/platform.ts';
import { requireCapability } from '../../../platform/platform.ts';
import { type ExaminedMember, formatMemberWithAddress } from '../../clients/connection.ts';
import { doctorQueryTimeoutMs, type ReadFailureCollector } from '../../clients/read-failures.ts';
import { readMemberConfig } from '../../find/config.ts';
import { loadPostgresDoctor } from '../../postgres/index.ts';
import type { SystemDoctor } from '../../system.ts';
import { patroniDiscovery } from '../discovery.ts';
import { readPatroniPage } from '../probes/pages.ts';
import { parsePatroniStatus } from '../probes/probe.ts';
import type { PatroniFacts } from '../types.ts';
import { patroniChecks } from './checks.ts';
import { nonStreamingReplicas } from './checks-streams.ts';
import { emptyCandidatesSearch } from './empty-candidates.ts';
import { emptyClusterSearch } from './empty-cluster.ts';
import { etcdApiSearch } from './etcd-api.ts';
import { etcdAddressSearch, leaderAddressSearch, sharedNameSearch } from './identity.ts';

const { readPostgresFacts } = await loadPostgresDoctor();

/** Starting Python in a container takes far longer than a query, above all on a busy machine. */
const patronictlTimeoutMs = 5_000;

/** Examines a member's REST API, its Postgres and, if `testsPatronictl` is set, patronictl. Returns null if none of them answers. */
export async function examinePatroniMember(
  examined: ExaminedMember,
  testsPatronictl: boolean,
  failures: ReadFailureCollector,
): Promise<PatroniFacts | null> {
  const { access, details, platform } = examined;
  const { name } = access.member;
  // `attempt` returns null if a read fails, and records why.
  const [api, postgres, patronictl] = await Promise.all([
    failures.attempt(`Patroni status and configuration of ${name}`, () => readRestApi(access)),
    failures.attempt(`PostgreSQL settings of ${name}`, () => readPostgresFacts(access, failures)),
    testsPatronictl && details !== null
      ? failures.attempt(
          `Test of patronictl in ${name}`,
          () => tryPatronictl(platform, details.container.id),
          patronictlTimeoutMs,
        )
      : null,
  ]);
  if (api === null && postgres === null && patronictl === null) return null;

  const usesRewind = api?.config == null ? null : await readUsesRewind(examined, api.config, failures);
  return {
    member: name,
    config: api?.config ?? null,
    pendingRestart: api?.pendingRestart ?? null,
    usesRewind,
    postgres,
    patronictl,
  };
}

type RestFacts = Pick<PatroniFacts, 'config' | 'pendingRestart'>;

async function readRestApi(access: MemberAccess): Promise<RestFacts> {
  // The status of `/patroni` is ignored, because it is 503 on every replica. `/config` fails if the DCS is unreachable.
  const [{ body }, config] = await Promise.all([
    readPatroniPage(access, '/patroni', doctorQueryTimeoutMs),
    readPatroniPage(access, '/config', doctorQueryTimeoutMs),
  ]);
  const status = parsePatroniStatus(body, formatMemberWithAddress(access.member.name, access.endpoint));
  return {
    config: config.status === 200 && isUnknownRecord(config.body) ? config.body : null,
    pendingRestart: status.pendingRestart ? parsePendingRestartReasons(recordOrEmpty(body)) : null,
  };
}

/** Returns the reasons for a pending restart. Only Patroni 4 reports them (docs/rest_api.rst, `pending_restart_reason`). */
function parsePendingRestartReasons(status: UnknownRecord): NonNullable<PatroniFacts['pendingRestart']> {
  const reasons = Object.entries(recordOrEmpty(status.pending_restart_reason));
  const parseChange = ({ old_value, new_value }: UnknownRecord) => ({
    old: stringOrEmpty(old_value),
    new: stringOrEmpty(new_value),
  });
  return Object.fromEntries(reasons.map(([name, reason]) => [name, parseChange(recordOrEmpty(reason))]));
}

/** Reads use_pg_rewind from etcd, or else from the member's file. In Patroni the file takes precedence, but it rarely sets this. */
async function readUsesRewind(
  { platform, details, access }: ExaminedMember,
  config: UnknownRecord,
  failures: ReadFailureCollector,
): Promise<boolean | null> {
  const shared = recordOrEmpty(config.postgresql).use_pg_rewind;
  if (typeof shared === 'boolean') return shared;

  const what = `Setting use_pg_rewind of ${access.member.name}`;
  if (details === null) return null;

  const memberConfig = await failures.attempt(what, () => readMemberConfig(platform, details, patroniDiscovery));
  if (memberConfig?.file == null) {
    // If the read itself failed, `attempt` has already recorded why.
    if (memberConfig !== null) failures.add(`${what}: not set in etcd, and the configuration file was not found`);
    return null;
  }
  return recordOrEmpty(memberConfig.file.postgresql).use_pg_rewind === true;
}

/** Python imports its modules before it parses arguments, so `patronictl version` reveals a missing module. */
async function tryPatronictl(platform: Platform, id: string): Promise<PatroniFacts['patronictl']> {
  const { exitCode, output } = await requireCapability(platform, 'control').command(id, ['patronictl', 'version']);
  const lines = output.split(/\r?\n/).filter((line) => line.trim() !== '');
  return { works: exitCode === 0, lastOutputLine: sanitizeLine(lines.at(-1) ?? '').slice(0, 200) };
}

export const patroniDoctor: SystemDoctor<PatroniFacts> = {
  checks: patroniChecks,
  causeSearches: [
    sharedNameSearch,
    emptyClusterSearch,
    emptyCandidatesSearch,
    etcdApiSearch,
    etcdAddressSearch,
    leaderAddressSearch,
  ],
  verdictCheckId: 'patroni.writes',
  brokenReplicas: nonStreamingReplicas,
  read: (member, { members, readFailures }) =>
    examinePatroniMember(member, isFirstOfImage(member, members), readFailures),
};

/** patronictl is tested only once per image, because starting Python costs a third of a second of CPU time. */
function isFirstOfImage(member: ExaminedMember, among: readonly ExaminedMember[]): boolean {
  return among.find(({ details }) => details?.container.image === member.details?.container.image) === member;
}

/** What the rules know about a Patroni member beyond its poll. */
import { StackError } from '../../../base/errors.ts';
import { isUnknownRecord, recordOrEmpty, stringOrEmpty, type UnknownRecord } from '../../../base/fields.ts';
import { sanitizeLine } from '../../../base/format.ts';
import { requireCapability } from '../../../platform/platform.ts';
import type { MemberFact } from '../../contract/diagnosis/facts.ts';
import { readMemberConfig, stringAtPath } from '../../find/config.ts';
import { findDcsSection, patroniDiscovery, readCitusGroup } from '../discovery.ts';
import { readPatroniPage } from '../probes/pages.ts';

/** The cluster's dynamic configuration; null if the member cannot reach the DCS. */
export const dynamicConfig: MemberFact<UnknownRecord | null> = {
  name: 'patroni.config',
  describe: (member) => `the dynamic configuration of ${member}`,
  async read({ access }) {
    const { status, body } = await readPatroniPage(access, '/config');
    return status === 200 && isUnknownRecord(body) ? body : null;
  },
};

/** Each setting that waits for a restart. Only Patroni 4 names them (docs/rest_api.rst, `pending_restart_reason`). */
export const pendingChanges: MemberFact<readonly string[]> = {
  name: 'patroni.pending-changes',
  describe: (member) => `the settings of ${member} that wait for a restart`,
  async read({ access }) {
    // The status is ignored, because it is 503 on every replica.
    const { body } = await readPatroniPage(access, '/patroni');
    return Object.entries(recordOrEmpty(recordOrEmpty(body).pending_restart_reason)).map(([name, reason]) => {
      const { old_value: before, new_value: after } = recordOrEmpty(reason);
      return `${name} ${stringOrEmpty(before)} → ${stringOrEmpty(after)}`;
    });
  },
};

/** Where a member keeps its cluster's state. `section` names the DCS, such as `etcd3`. */
type StoreSettings = {
  readonly section: string | null;
  readonly addresses: readonly string[];
  readonly namespace: string;
  readonly citusGroup: string | null;
};

/** Null without a container. */
export const storeSettings: MemberFact<StoreSettings | null> = {
  name: 'patroni.store',
  describe: (member) => `the configuration of ${member}`,
  async read({ platform, details }) {
    if (details === null) return null;

    const config = await readMemberConfig(platform, details, patroniDiscovery);
    return {
      section: findDcsSection(config).section ?? null,
      addresses: patroniDiscovery.cluster?.(config).store?.addresses ?? [],
      namespace: config.env.PATRONI_NAMESPACE ?? stringAtPath(config.file, 'namespace') ?? 'service',
      citusGroup: readCitusGroup(config),
    };
  },
};

/** Whether the member's own file turns use_pg_rewind on; null without a container. */
export const usesRewindByFile: MemberFact<boolean | null> = {
  name: 'patroni.rewind',
  describe: (member) => `the setting use_pg_rewind of ${member}`,
  async read({ platform, details }) {
    if (details === null) return null;

    const { file } = await readMemberConfig(platform, details, patroniDiscovery);
    if (file !== null) return recordOrEmpty(file.postgresql).use_pg_rewind === true;
    throw new StackError('rejected.setting-unknown', 'not set in etcd, and the configuration file was not found');
  },
};

/** The last line of `patronictl version` if that fails; otherwise null. Python imports its modules before anything else. */
export const patronictlError: MemberFact<string | null> = {
  name: 'patroni.patronictl',
  describe: (member) => `whether patronictl starts in ${member}`,
  // Starting Python in a container takes far longer than a query, above all on a busy machine.
  timeoutMs: 5_000,
  async read({ platform, details }) {
    if (details === null) return null;

    const control = requireCapability(platform, 'control');
    const { exitCode, output } = await control.command(details.container.id, ['patronictl', 'version']);
    return exitCode === 0 ? null : sanitizeLine(output.trim().split('\n').at(-1) ?? '').slice(0, 200);
  },
};

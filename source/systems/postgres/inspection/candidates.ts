/** Checks whether a standby could serve the leader's clients after a promotion. Failover managers do not check this. */

import { findMemberByAddress } from '../../../base/members.ts';
import type { Member } from '../../../base/topology.ts';
import type { Finding } from '../../../model/finding.ts';
import { createObstacle } from '../../../model/member-reasons.ts';
import type { MemberFact, ReadFact } from '../../contract/diagnosis/facts.ts';
import { expensiveCheckIntervalMs } from '../../contract/diagnosis/inspection.ts';
import { withPostgresReader } from '../reader.ts';
import { findHbaRejection, mayReadHbaRulesSql, type RemoteClient, readHbaRules } from './hba.ts';

type LocalSettings = { readonly is_read_only: boolean; readonly may_read_hba: boolean };

/** Roles and their settings are replicated, so only what each server has in its own files can differ. */
const localSettingsQuery = `select ${mayReadHbaRulesSql} as may_read_hba,
  current_setting('default_transaction_read_only')::boolean and exists (select from pg_settings
    where name = 'default_transaction_read_only' and source in ('configuration file', 'command line')) as is_read_only`;

type LocalRules = { readonly isReadOnly: boolean; readonly hbaRules: Awaited<ReturnType<typeof readHbaRules>> };

const localRules: MemberFact<LocalRules> = {
  name: 'postgres.local-rules',
  describe: (member) => `whether ${member} could take over`,
  maxAgeMs: expensiveCheckIntervalMs,
  read: ({ access }) =>
    withPostgresReader(access, async (client) => {
      const [settings] = await client.query<LocalSettings>(localSettingsQuery);
      const hbaRules = settings?.may_read_hba ? await readHbaRules(client) : null;
      return { isReadOnly: settings?.is_read_only === true, hbaRules };
    }),
};

/** Finds why a standby would reject writes, or one of the leader's `clients`. */
export function findCandidateObstacle(
  standby: Member,
  clients: readonly RemoteClient[],
  read: ReadFact,
): readonly Finding[] {
  const { system, name } = standby;
  const { isReadOnly, hbaRules } = read(localRules, standby) ?? {};
  if (isReadOnly) {
    const text = 'would reject writes after a promotion: default_transaction_read_only is on in its configuration';
    const fix =
      'Remove the setting and reload, because a standby is read-only without it. Or tag the member nofailover.';
    return [createObstacle(system, name, text, fix)];
  }

  const rejection = clients
    .filter(({ address }) => findMemberByAddress([standby], address) === null)
    .map((client) => hbaRules && findHbaRejection(hbaRules, client))
    .find(Boolean);
  if (!rejection) return [];

  const fix = "Give it the leader's pg_hba.conf rules, and reload.";
  return [createObstacle(system, name, `would reject a client after a promotion: ${rejection}`, fix)];
}

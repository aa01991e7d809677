/** Checks whether a standby could serve the leader's clients after a promotion. Failover managers do not check this. */

import { findMemberByAddress } from '../../../base/members.ts';
import type { SystemName } from '../../../base/topology.ts';
import type { MemberAccess } from '../../../model/access.ts';
import type { Finding } from '../../../model/finding.ts';
import { createObstacle } from '../../../model/member-reasons.ts';
import { withPostgresReader } from '../reader.ts';
import { findHbaRejection, mayReadHbaRulesSql, type RemoteClient, readHbaRules } from './hba.ts';

type LocalSettings = { readonly is_read_only: boolean; readonly may_read_hba: boolean };

/** Roles and their settings are replicated, so only what each server has in its own files can differ. */
const localSettingsQuery = `select ${mayReadHbaRulesSql} as may_read_hba,
  current_setting('default_transaction_read_only')::boolean and exists (select from pg_settings
    where name = 'default_transaction_read_only' and source in ('configuration file', 'command line')) as is_read_only`;

/** Returns why the standby would reject writes or one of the leader's `clients`, or null. @throws StackError */
export const findCandidateObstacle = (
  system: SystemName,
  access: MemberAccess,
  clients: readonly RemoteClient[],
): Promise<Finding | null> =>
  withPostgresReader(access, async (client) => {
    const member = access.member.name;
    const [settings] = await client.query<LocalSettings>(localSettingsQuery);
    if (settings?.is_read_only) {
      return createObstacle(
        system,
        member,
        'would reject writes after a promotion: default_transaction_read_only is on in its configuration',
        'Remove the setting and reload, because a standby is read-only without it. Or tag the member nofailover.',
      );
    }

    const rules = settings?.may_read_hba ? await readHbaRules(client) : null;
    if (rules === null) return null;

    const otherClients = clients.filter(({ address }) => findMemberByAddress([access.member], address) === null);
    const rejection = otherClients
      .map((remoteClient) => findHbaRejection(rules, remoteClient))
      .find((text) => text !== null);
    if (rejection === undefined) return null;

    return createObstacle(
      system,
      member,
      `would reject a client after a promotion: ${rejection}`,
      "Give it the leader's pg_hba.conf rules, and reload.",
    );
  });

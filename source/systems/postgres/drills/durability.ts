/** Tells from a server's settings whether an acknowledged write can be lost, for the report of a drill. */
import { asynchronousCommits } from '../../../model/drills/format.ts';
import type { Durability } from '../../contract/drills/client-route.ts';
import type { PostgresClient } from '../client.ts';
import { providerSection } from '../probes/providers.ts';
import { isSynchronous } from '../sync-commits.ts';

type Settings = Readonly<{ commit: string; standbys: string; fsync: string; provider: string | null }>;

/**
 * The providers that fail over to a synchronous copy of the storage, which PostgreSQL's settings do not show. Sources:
 * cloud.google.com/sql/docs/high-availability, and the pages on Multi-AZ instances and on Aurora's high availability at
 * docs.aws.amazon.com/AmazonRDS.
 */
const storageReplicators: readonly string[] = ['Cloud SQL', 'RDS', 'Aurora'];

export async function readDurability(client: PostgresClient): Promise<Durability> {
  const [row] = await client.query<Settings>(
    `select current_setting('synchronous_commit') as commit, current_setting('synchronous_standby_names') as standbys,
      current_setting('fsync') as fsync, (${providerSection}) as provider`,
  );
  const settings = row ?? { commit: 'unknown', standbys: '', fsync: 'on', provider: null };
  const durability = judgeCommitSettings(settings);
  if (settings.fsync === 'on') return durability;
  return { ...durability, description: `${durability.description}; fsync ${settings.fsync}` };
}

function judgeCommitSettings({ commit, standbys, provider }: Settings): Durability {
  if (isSynchronous({ synchronousStandbyNames: standbys, synchronousCommit: commit }))
    return { description: `synchronous: ${commit}, ${standbys}`, guaranteesNoLoss: true };

  if (commit === 'off')
    return { description: `${asynchronousCommits}; synchronous_commit off`, guaranteesNoLoss: false };
  if (!provider) return { description: asynchronousCommits, guaranteesNoLoss: false };
  if (storageReplicators.includes(provider))
    return { description: `managed storage: a failover of ${provider} keeps every commit`, guaranteesNoLoss: true };
  return { description: `unknown: ${provider} may replicate outside PostgreSQL`, guaranteesNoLoss: false };
}

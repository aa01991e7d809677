import { formatList } from '../../base/format.ts';
import type { MemberAccess } from '../../model/access.ts';
import type { ContainerDetails } from '../../platform/container.ts';
import { resolveContainerPort } from '../clients/connection-strings.ts';
import { buildCommandsThenShell, type SystemConsole } from '../contract/actions/console.ts';
import { describeToleratedLoss, type SystemOperations } from '../contract/actions/operations.ts';
import { redundancyWarnings, type ScaleDownRules } from '../contract/actions/scale-down.ts';
import { etcdActions } from './actions/actions.ts';
import { buildEtcdConnectionStrings } from './connections.ts';
import { etcdLeadership } from './leadership.ts';

const etcdConsole: SystemConsole = {
  clients: ['etcdctl'],
  command: (context) => ({
    ...buildCommandsThenShell(
      ['etcdctl --command-timeout=3s endpoint status --cluster -w table', 'etcdctl member list -w table'],
      context,
    ),
    env: etcdEnv(context.access, context.details),
    name: 'etcdctl',
  }),
};

function etcdEnv({ endpoint, credentials, tls }: MemberAccess, details: ContainerDetails): Record<string, string> {
  const port = resolveContainerPort(endpoint, details, 2_379);
  const clientCertEnv = typeof tls === 'object' ? { ETCDCTL_CERT: tls.files.cert, ETCDCTL_KEY: tls.files.key } : {};
  return {
    ETCDCTL_API: '3',
    ETCDCTL_ENDPOINTS: `${tls ? 'https' : 'http'}://127.0.0.1:${port}`,
    ...(tls ? { ETCDCTL_INSECURE_SKIP_TLS_VERIFY: 'true' } : {}),
    ...clientCertEnv,
    ...(credentials.password === null
      ? {}
      : { ETCDCTL_USER: credentials.username ?? 'root', ETCDCTL_PASSWORD: credentials.password }),
  };
}

const etcdScaleDownRules: ScaleDownRules = {
  /** Stopped members still count toward the cluster size, so a majority of all members must remain to keep the quorum. */
  obstacle({ stackState: { report }, remains, hasDependents }) {
    const { etcd } = report;
    const voters = (etcd?.members ?? []).filter(({ learner }) => !learner);
    const remaining = voters.filter(({ name }) => remains(name)).map(({ name }) => name);
    if (etcd === null || remaining.length === voters.length || remaining.length >= etcd.quorum.needed) return null;
    // All of etcd may go if no system that depends on it, such as Patroni, keeps any member.
    if (remaining.length === 0 && !hasDependents) return null;

    const left = remaining.length === 0 ? 'none' : `only ${formatList(remaining)}`;
    return `etcd requires ${etcd.quorum.needed} of its ${etcd.quorum.size} members, but ${left} would remain: keep more of them in the profile`;
  },
  effects: (_state, sizes) => redundancyWarnings('etcd', sizes),
};

export const etcdOperations: SystemOperations = {
  actions: { occasional: etcdActions },
  describeImpact: (names, outage) => describeToleratedLoss(names, 'etcd keeps its quorum and its leader', outage),
  describeOutage(remaining, { isTemporary }, { report }) {
    const { size, needed } = report.etcd?.quorum ?? { size: 0, needed: 0 };
    if (remaining >= needed) return null;
    const lost =
      size === 1 ? 'etcd has no other member' : `etcd loses its quorum (${remaining} left, ${needed} required)`;
    return `${lost}${isTemporary ? ' during the operation' : ''}`;
  },
  leadership: etcdLeadership,
  scaleDown: etcdScaleDownRules,
  console: etcdConsole,
  connections: buildEtcdConnectionStrings,
};

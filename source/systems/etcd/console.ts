import type { ContainerDetails, MemberAccess } from '../../engine/types.ts';
import { commandsThenShell, type SystemConsole } from '../kit/actions/console.ts';
import { containerPortOf } from '../kit/connection-parts.ts';

export const etcdConsole: SystemConsole = {
  clients: ['etcdctl'],
  command: (context) => ({
    ...commandsThenShell(
      ['etcdctl --command-timeout=3s endpoint status --cluster -w table', 'etcdctl member list -w table'],
      context,
    ),
    env: etcdEnv(context.access, context.details),
    name: 'etcdctl',
  }),
};

function etcdEnv(
  { endpoint, credentials, tls }: MemberAccess,
  details: ContainerDetails,
): Readonly<Record<string, string>> {
  const port = containerPortOf(endpoint, details, 2_379);
  const clientCertEnv = typeof tls === 'object' ? { ETCDCTL_CERT: tls.files.cert, ETCDCTL_KEY: tls.files.key } : {};
  return {
    ETCDCTL_API: '3',
    ETCDCTL_ENDPOINTS: `${tls ? 'https' : 'http'}://127.0.0.1:${port}`,
    ...(tls ? { ETCDCTL_INSECURE_SKIP_TLS_VERIFY: 'true' } : {}),
    ...clientCertEnv,
    ...(credentials.password === null ? {} : { ETCDCTL_USER: `${credentials.username}:${credentials.password}` }),
  };
}

import { delimiter } from 'node:path';
import { fallbackOnStackError } from '../../base/errors.ts';
import type { StackChoice } from '../platform.ts';
import { readKubeconfig } from './client/kubeconfig.ts';
import type { Namespace } from './namespace.ts';
import type { KubernetesObject } from './objects.ts';

/** Lists the other namespaces of this cluster, if they may be listed, and the other contexts, which it does not contact. */
export async function listStacks({ api, env }: Namespace): Promise<readonly StackChoice[]> {
  const { files, context, namespace } = api.target;
  const [config, listed] = await Promise.all([
    readKubeconfig(files, env),
    api
      .json<{ items: readonly KubernetesObject[] }>({ path: '/api/v1/namespaces', timeoutMs: 3_000 })
      .catch(fallbackOnStackError(null)),
  ]);

  // Several files can only have come from KUBECONFIG, which stays set.
  const kubeconfigFlags = files.length === 1 ? [`--kubeconfig=${files.join(delimiter)}`] : [];
  const namespaces = (listed?.items ?? []).map(({ metadata }) => metadata.name).filter((name) => name !== namespace);

  return [
    ...namespaces.map((name) => ({
      label: `namespace ${name}`,
      flags: [...kubeconfigFlags, `--context=${context}`, `--namespace=${name}`],
    })),
    ...[...config.context.keys()]
      .filter((name) => name !== context)
      .map((name) => ({ label: `context ${name}`, flags: [...kubeconfigFlags, `--context=${name}`] })),
  ];
}

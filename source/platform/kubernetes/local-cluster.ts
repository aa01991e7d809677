/** Loads images from the local container engine into a kind or minikube cluster on this machine. */
import { StackError, shellExitCodes } from '../../base/errors.ts';
import { isUnknownRecord } from '../../base/fields.ts';
import { plural } from '../../base/format.ts';
import { hostOfAddress, isLoopback } from '../../base/members.ts';
import { createSubprocessRunner, lastOutputLines } from '../../base/process/run.ts';
import type { DeployOptions, WithBuiltImages } from '../deployment.ts';
import type { Env, Target } from './client/kubeconfig.ts';

/** A command that loads the image appended to `args`. Pass only one, because older versions of kind ignore the rest. */
export type ImageLoader = { readonly program: string; readonly args: readonly string[] };

const versionTimeoutMs = 30_000;
const loadTimeoutMs = 600_000;

/** Detects kind and minikube by the kubeconfig's cluster name, which does not change when a user renames the context. */
export function findImageLoader({ cluster, server }: Target): ImageLoader | null {
  // minikube names the cluster after its profile, and marks it (pkg/minikube/kubeconfig/settings.go and extension.go).
  const extensions: readonly unknown[] = [cluster.values.extensions].flat();
  if (cluster.name === 'minikube' || extensions.some(isMinikubeExtension)) {
    // Without --daemon, it may fetch a stranger's image of that name from a registry (cmd/minikube/cmd/image.go).
    return { program: 'minikube', args: ['image', 'load', `--profile=${cluster.name}`, '--daemon'] };
  }

  // kind names its clusters `kind-NAME` (KINDClusterKey). Any cluster may have such a name, so its API server must also
  // be on this machine.
  const name = /^kind-(.+)/.exec(cluster.name)?.[1];
  if (name === undefined || !isLoopback(hostOfAddress(server.host))) return null;
  return { program: 'kind', args: ['load', 'docker-image', `--name=${name}`] };
}

const isMinikubeExtension = (entry: unknown): boolean =>
  isUnknownRecord(entry) && isUnknownRecord(entry.extension) && entry.extension.provider === 'minikube.sigs.k8s.io';

type LoadOptions = DeployOptions & { readonly env: Env; readonly withBuiltImages: WithBuiltImages };

/**
 * Builds the images and loads them. Only the pods can confirm that, because minikube may exit with 0 after a failure
 * (github.com/kubernetes/minikube/issues/23471). @throws StackError
 */
export async function loadImages(
  { program, args }: ImageLoader,
  images: readonly string[],
  { env, signal, progress, withBuiltImages }: LoadOptions,
): Promise<void> {
  // Checked first, because the build takes a minute.
  const runLocally = createSubprocessRunner(env);
  const version = await runLocally([program, 'version'], { signal, timeoutMs: versionTimeoutMs });
  if (version.exitCode === shellExitCodes.commandNotFound)
    throw new StackError('precondition.missing-image', `${program} is not on the PATH`);

  await withBuiltImages(images, async (run) => {
    progress.step('load');
    for (const image of images) {
      progress.detail(image);
      const argv = [program, ...args, image];
      const result = await run(argv, { signal, timeoutMs: loadTimeoutMs });
      if (result.exitCode === 0) continue;

      const ending = result.exitCode === shellExitCodes.timedOut ? 'timed out' : `exited with code ${result.exitCode}`;
      throw new StackError('rejected.command-failed', `\`${argv.join(' ')}\` ${ending}: ${lastOutputLines(result, 5)}`);
    }
    progress.done(`gave ${plural(images.length, 'image')} to ${program}`);
  });
}

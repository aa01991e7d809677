import { listCommandSecrets } from '../base/redact/arguments.ts';
import { createLogRedactor } from '../base/redact/log-redactor.ts';
import { listVariableSecrets } from '../base/redact/variable-secrets.ts';
import type { ContainerDetails } from './container.ts';

const secretsCache = new WeakMap<ContainerDetails, readonly string[]>();

/** Lists the secrets in a container's variables and command. */
export function listContainerSecrets(details: ContainerDetails): readonly string[] {
  const { env, argv, secretValues = [] } = details;
  const secrets = secretsCache.get(details) ?? listVariableSecrets(env, [...secretValues, ...listCommandSecrets(argv)]);
  secretsCache.set(details, secrets);
  return secrets;
}

/** Lists the secrets of the container's whole project, because a client may read its server's password from a file. */
export function listProjectSecrets(details: ContainerDetails, all: readonly ContainerDetails[]): ReadonlySet<string> {
  const project = all.filter(({ container }) => container.project === details.container.project);
  return new Set([details, ...project].flatMap(listContainerSecrets));
}

/** Returns the function that prepares a line of this container's log for a report. */
export function createContainerRedactor(
  details: ContainerDetails,
  all: readonly ContainerDetails[],
): (line: string) => string {
  return createLogRedactor(details.env, listProjectSecrets(details, all));
}

import type { Finding } from '../../model/finding.ts';
import type { StackView } from '../../model/view.ts';
import { formatContainerLabel } from '../../stack/container-rules.ts';
import type { FeatureContext } from '../feature.ts';
import { drawPorts } from '../overview/service-cells.ts';

const timeoutMs = 15_000;

/** Returns the running container of a finding's service, if it publishes a port. */
export function findPublishedService({ member }: Finding, { report }: StackView) {
  return report.containers.find((row) => formatContainerLabel(row) === member && row.state === 'running' && row.ports);
}

/** Sends a finding's failed request again, and returns a message for the user. A certain success is also recorded. */
export async function repeatFailedRequest(
  finding: Finding,
  { view, loaded, dependencies }: Pick<FeatureContext, 'view' | 'loaded' | 'dependencies'>,
): Promise<string> {
  const shown = view();
  const row = shown === null ? undefined : findPublishedService(finding, shown);
  const ports = row === undefined ? [] : drawPorts(row, dependencies.services?.findHost(row.id) ?? null);
  const [url, otherUrl] = ports.map(({ link }) => link).filter((link) => link !== undefined);
  if (row === undefined || url === undefined)
    return `${finding.member} publishes no port that this machine can reach; send the request yourself`;
  const failed = loaded.current.logFeed?.findFailedRequest(row.name, finding.failedRequest);
  if (failed == null) return `the log of ${finding.member} no longer ends with that failure; send the request yourself`;

  const { sendAppRequest } = await import('../../application/app.ts');
  const { origin } = new URL(url);
  // The path is appended as text, so that `//host` cannot choose another server.
  // Giving an expected `status` keeps `sendAppRequest` from following redirects.
  const answer = await sendAppRequest({ url: origin + failed.path, status: 200 }, timeoutMs, () => true);
  if ('failure' in answer) return `${origin} did not answer ${finding.failedRequest}: ${answer.failure.text}`;

  const status = answer.status ?? 0;
  const result = `${origin} answered ${finding.failedRequest} with ${status}`;
  if (status >= 500) return result;
  // A redirect or a 4xx may come before the code that has failed.
  if (status >= 300) return `${result}, perhaps because it lacks your browser's cookies`;
  // The log does not name the port, and a development server beside the application answers any path with 200.
  if (otherUrl !== undefined) return `${result}, but the request may have failed on another port`;

  await failed.noteSuccess();
  return result;
}

/** Records the certificates that members present in ordinary TLS handshakes, so that checking them needs no extra connection. */
import type { X509Certificate } from 'node:crypto';
import type { TLSSocket } from 'node:tls';
import type { Endpoint } from '../../platform/platform.ts';

type Watch = { readonly endpoints: readonly Endpoint[]; readonly certificates: X509Certificate[] };

const watches = new Set<Watch>();

/** Called after each TLS handshake with a member. It does nothing unless an inspection is watching. */
export function reportHandshake({ host, port }: Endpoint, socket: TLSSocket): void {
  for (const { endpoints, certificates } of watches) {
    if (!endpoints.some((endpoint) => endpoint.host === host && endpoint.port === port)) continue;
    // A resumed session has no certificate.
    const certificate = socket.getPeerX509Certificate();
    if (certificate !== undefined) certificates.push(certificate);
  }
}

/** Returns the result of `work`, and the certificates that these endpoints presented meanwhile. */
export async function watchHandshakes<T>(
  endpoints: readonly Endpoint[],
  work: () => Promise<T>,
): Promise<{ readonly result: T; readonly presented: readonly X509Certificate[] }> {
  const watch: Watch = { endpoints, certificates: [] };
  watches.add(watch);
  try {
    return { result: await work(), presented: watch.certificates };
  } finally {
    watches.delete(watch);
  }
}

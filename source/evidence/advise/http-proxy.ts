/** Explains failures by an HTTP proxy that also gets a service's requests to its peers, whose names it cannot resolve. */
import { formatList, sanitizeLine } from '../../base/format.ts';
import { findHttpProxy } from '../../base/http-proxy.ts';
import type { Finding } from '../../model/finding.ts';
import type { ClassifiedLog } from '../classify/classified-log.ts';

/** Many programs ignore the proxy variables, so the error must read like a proxy's answer (RFC 9110, 15.5 and 15.6). */
const proxyError = /\b(?:403|407|50[234])\b|proxy|tunnel/i;

/** `running` are all services that run. A finding that has a fix or another kind of error is returned unchanged. */
export function withHttpProxy(finding: Finding, log: ClassifiedLog, running: readonly ClassifiedLog[]): Finding {
  if (finding.level === 'ok' || finding.fix || !finding.quotes?.some(({ text }) => proxyError.test(text)))
    return finding;

  const { env } = log.details;
  const proxied = Object.entries(env).flatMap(([name, value]) => {
    const url = /^https?:\/\//.test(value) && !/_proxy$/i.test(name) ? URL.parse(value) : null;
    const peer = running.find(({ details: { container } }) => container.service === url?.hostname);
    // A peer that logs failed or rejected requests may have given that answer itself.
    if (url === null || peer === undefined || peer.responses.some(({ total, served }) => served < total)) return [];
    const proxy = findHttpProxy(url, env);
    return proxy === null ? [] : [{ host: url.hostname, name, variable: proxy.variable }];
  });
  const [first] = proxied;
  if (first === undefined) return finding;

  const hosts = formatList([...new Set(proxied.map(({ host }) => host))]);
  const fact = `${first.variable} also applies to ${first.host} (in ${first.name}), which only this project's network knows`;
  return {
    ...finding,
    evidence: [...(finding.evidence ?? []), sanitizeLine(fact)],
    fix: sanitizeLine(`Add ${hosts} to both no_proxy and NO_PROXY of ${log.name}, then apply the Compose file.`),
  };
}

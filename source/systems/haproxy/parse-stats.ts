import { createProbeError } from '../clients/failures.ts';
import type { BackendConfiguration, HaproxyConfiguration } from './configuration.ts';
import type { HaproxyStatus } from './stats.ts';

/** The values of the CSV field `type`. */
const rowTypes = { frontend: '0', backend: '1', server: '2' };

/** Parses the CSV of `show stat`, whose first line names the fields (HAProxy management guide, 9.1 "CSV format"). */
export function parseHaproxyStats(
  csv: string,
  config: Pick<HaproxyConfiguration, 'routes'>,
  subject: string,
): HaproxyStatus {
  const [head = '', ...lines] = csv.split('\n');
  if (!head.startsWith('# pxname,svname,'))
    throw createProbeError('garbage.not-stats', subject, undefined, 'expected CSV stats');

  const names = head.slice(2).split(',');
  // Each row becomes a function that looks up a field: `pxname` and `svname` name the proxy and the server, `scur` and
  // `slim` are the current sessions and their limit, and `qcur` is the length of the queue.
  const rows = lines
    .filter((line) => line.trim() !== '')
    .map((line) => {
      const fields = splitCsvLine(line);
      return (name: string): string => fields[names.indexOf(name)] ?? '';
    });
  const ofType = (type: string) => rows.filter((row) => row('type') === type);

  return {
    routes: ofType(rowTypes.backend).flatMap((backend) => {
      const name = backend('pxname');
      const servers = ofType(rowTypes.server).filter((server) => server('pxname') === name);
      const configured: BackendConfiguration | undefined = config.routes[name];
      if (servers.length === 0) return [];

      return {
        name,
        wants: configured?.role ?? null,
        sessions: Number(backend('scur')),
        queued: Number(backend('qcur')),
        servers: servers.map((server) => ({
          name: server('svname'),
          address: server('addr') || configured?.servers[server('svname')] || null,
          status: server('status'),
          sessions: Number(server('scur')),
          ...(Number(server('slim')) > 0 ? { maxSessions: Number(server('slim')) } : {}),
          backup: server('bck') === '1',
          check: [server('check_status'), server('check_code')].filter(Boolean).join(' ') || null,
          ...(configured?.disabled?.includes(server('svname')) ? { isSpare: true as const } : {}),
        })),
        inAfterMs: configured?.markUpMs ?? null,
        ...(configured?.isCheckOnly && { isCheckOnly: true as const }),
        ...(configured?.alternatives && { alternatives: configured.alternatives }),
      };
    }),
    frontends: ofType(rowTypes.frontend)
      .map((row) => ({ name: row('pxname'), sessions: Number(row('scur')), maxSessions: Number(row('slim')) }))
      .filter(({ maxSessions }) => maxSessions > 0),
  };
}

/** Splits a CSV line. A field with commas is quoted, and quotes inside it are doubled. */
const splitCsvLine = (line: string): readonly string[] =>
  [...line.matchAll(/(?:^|,)(?:"((?:[^"]|"")*)"|([^,]*))/g)].map(
    ([, quoted, plain]) => quoted?.replaceAll('""', '"') ?? plain ?? '',
  );

/** Decides whether a server can open the files of a snapshot. */
import type { VolumeShell } from '../../platform/volumes.ts';
import type { Service } from './services.ts';
import { folderOf, keyOf, type SavedSnapshot, type ServerIdentity } from './store.ts';

/** `version` is as exact as the image tells, such as `8.4.13` or `17`. */
type Release = { readonly product: string | undefined; readonly version: string | undefined };

/** The official images set these variables. Others have the version only in their tag. */
const versionVariable = /^(PG|REDIS|VALKEY|MYSQL|MARIADB|MONGO|RABBITMQ)_(MAJOR|VERSION)$/;
const imageName =
  /(?:^|\/)(postgres|redis|valkey|mysql|mariadb|mongo|rabbitmq|etcd|\w+search)(?:ql)?(?::v?(\d+(?:\.\d+)*)|$|[:@])/;

export function readRelease({ image, startup }: Service): Release {
  const env = image?.env ?? {};
  const variable = Object.keys(env).find((name) => versionVariable.test(name));
  const [, named, tag] = imageName.exec(startup.container.image) ?? [];
  const product = variable?.replace(/_.*/, '').toLowerCase().replace('pg', 'postgres') ?? named;
  // MariaDB's has Debian's epoch, as in `1:11.4.2+maria`.
  const declared =
    /^(?:\d+:)?(\d+(?:\.\d+)*)/.exec(env[variable ?? ''] ?? '') ?? /\/postgresql\/(\d+)\//.exec(env.PATH ?? '');
  return { product, version: declared?.[1] ?? tag };
}

/** What the files of one source say about their format: PostgreSQL's major versions, and the versions of RDB files. */
export type Formats = { readonly postgres: readonly number[]; readonly rdb: readonly number[] };

/**
 * PostgreSQL's files name the version that has made them, and a volume may have a directory for each (PostgreSQL manual,
 * "Database File Layout"). An RDB file, which also begins an append-only file, starts with `REDIS0012` or `VALKEY080`.
 */
export async function readFormats(shell: VolumeShell, snapshot: SavedSnapshot): Promise<ReadonlyMap<string, Formats>> {
  const formats = new Map<string, Formats>();
  for (const source of snapshot.sources.filter(({ server }) => server !== undefined)) {
    const print = `sh -c 'for f; do case $f in */pg_control) cat "\${f%global/*}PG_VERSION";; *) head -c 9 "$f"; echo;; esac; done' sh`;
    const names = "-name pg_control -o -name '*.rdb' -o -name appendonly.aof";
    const { output } = await shell.run(
      `find ${folderOf(snapshot)}/${keyOf(source)} -maxdepth 5 -type f \\( ${names} \\) -exec ${print} {} +`,
    );
    const collect = (pattern: RegExp) => [...output.matchAll(pattern)].map(([, number]) => Number(number));
    formats.set(source.name, { postgres: collect(/^(\d+)(?:\.\d)?$/gm), rdb: collect(/^(?:REDIS|VALKEY)(\d+)$/gm) });
  }
  return formats;
}

/** Such as 804 for 8.4.13. A missing minor version stands for the newest. */
function toSeries(version: string): number {
  const [major = 0, minor = 99] = version.split('.').map(Number);
  return major * 100 + minor;
}

/** The first series that loads each version of RDB (src/rdb.h of both). Valkey does not load Redis's 12 to 79. */
const firstSeriesByRdb: Readonly<Record<string, Readonly<Record<number, number>>>> = {
  redis: { 9: 500, 10: 700, 11: 702, 12: 704, 13: 806, 14: 808, 15: 810, 16: 812, 17: 812 },
  valkey: { 9: 0, 10: 0, 11: 0, 80: 900, 81: 902, 82: 1_000 },
};

/** Undefined for a format that is newer than the table. */
function loadsRdb(rdb: number, product: string, series: number): boolean | undefined {
  const isValkeyFormat = rdb >= 80;
  if (rdb >= 12 && isValkeyFormat !== (product === 'valkey')) return false;
  const first = firstSeriesByRdb[product]?.[Math.max(9, rdb)];
  return first === undefined ? undefined : series >= first;
}

/**
 * No server opens the files of a later series. MariaDB upgrades any earlier one's, and MySQL those of the last long-term
 * series (MySQL manual, "Upgrade Paths"). The others change their major version only through steps of their own.
 */
function upgrades(product: string | undefined, then: string, now: string): boolean {
  const from = toSeries(then.includes('.') ? then : `${then}.0`);
  const to = toSeries(now);
  const majorSteps = Math.floor(to / 100) - Math.floor(from / 100);
  if (to < from) return false;
  if (product === 'mariadb' || majorSteps === 0) return true;
  return product === 'mysql' && ((from === 507 && to === 800) || (from >= 804 && majorSteps === 1));
}

/** Says what the files are, if the server could not open them; null if it could, or if its image does not tell. */
export function findMisfit(then: ServerIdentity, formats: Formats | undefined, now: ServerIdentity): string | null {
  const [version] = now.versions;
  const { product } = now;
  const isSameProduct = (then.product ?? product) === (product ?? then.product);
  if (version === undefined || (isSameProduct && then.product !== undefined && then.versions.includes(version)))
    return null;

  const { postgres = [], rdb = [] } = formats ?? {};
  const earlier = then.versions[0];
  const mismatch = (old: string | number): string =>
    `its data is from version ${old} of ${now.service}, which has version ${version} now`;
  if (postgres.length > 0) {
    const majors = [...postgres, ...then.versions.map((text) => Number.parseInt(text, 10))];
    return majors.includes(Number.parseInt(version, 10)) ? null : mismatch(Math.max(...postgres));
  }
  if (product !== undefined && product in firstSeriesByRdb) {
    const newest = Math.max(0, ...rdb);
    const loads = loadsRdb(newest, product, toSeries(version)) ?? toSeries(version) >= toSeries(earlier ?? '0');
    const format = `its data has version ${newest} of the RDB format`;
    return loads ? null : `${format}, which ${product} ${version} in ${now.service} cannot load`;
  }
  if (!isSameProduct) return `its data is from ${then.product}, but ${now.service} runs ${product} now`;
  return earlier === undefined || upgrades(product, earlier, version) ? null : mismatch(earlier);
}

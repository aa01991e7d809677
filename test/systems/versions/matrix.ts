/** The versions that the tests in this folder run. The table in source/manual/methods.md is generated from them. */

/** A release line, such as `7.2`, and its origin: conda-forge, or a Debian release by its code name. */
export type Build = { readonly version: string; readonly from: 'conda-forge' | DebianRelease };
export type DebianRelease = 'bookworm' | 'trixie';

const conda = (version: string): Build => ({ version, from: 'conda-forge' });
const bookworm = (version: string) => ({ version, from: 'bookworm' }) as const;
const trixie = (version: string) => ({ version, from: 'trixie' }) as const;

/** The oldest release that `engines` in package.json allows, and the newest major version. */
export const nodeVersions = ['26.0', '26.15'] as const;
const [oldestNode, newestNode] = nodeVersions;

/** A row's commands run under `node`, except `status`, which runs under the other version. */
const alternateNodes = <Row>(rows: readonly Row[]) =>
  rows.map((row, index) => ({ ...row, node: index % 2 === 0 ? oldestNode : newestNode }));

const debian12 = {
  etcd: bookworm('3.4'),
  patroni: bookworm('3.0'),
  haproxy: bookworm('2.6'),
  pgbouncer: bookworm('1.18'),
};
const debian13 = { etcd: trixie('3.5'), patroni: trixie('4.0'), haproxy: trixie('3.0'), pgbouncer: trixie('1.24') };

export const etcdRows = alternateNodes([conda('3.4'), debian13.etcd, debian12.etcd].map((etcd) => ({ etcd })));

/** Patroni 3.0.2 is older than PostgreSQL 16. */
export const postgresRows = alternateNodes(
  ['12', '13', '14', '15', '16', '17', '18'].map((version) => {
    const { etcd, patroni } = Number(version) < 15 ? debian12 : debian13;
    return { postgres: conda(version), etcd, patroni };
  }),
);

/** Each Debian release's Patroni, HAProxy and PgBouncer, with the PostgreSQL version of that release. */
export const patroniRows = alternateNodes([
  { ...debian13, postgres: conda('17') },
  { ...debian12, postgres: conda('15') },
]);

export const redisRows = alternateNodes([
  ...[conda('6.2'), conda('7.0'), conda('7.2'), conda('7.4'), trixie('8.0'), conda('8.6'), conda('8.8')].map(
    (build) => ({ title: 'Redis', build }) as const,
  ),
  ...[trixie('8.1'), conda('9.0'), conda('9.1')].map((build) => ({ title: 'Valkey', build }) as const),
]);

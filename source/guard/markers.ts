/** Recognises a data directory by its files. Pure. */

/** Elasticsearch 8 has dropped the folder `nodes`, and OpenSearch has kept it (NodeEnvironment.java of both). */
const searchMarkers = ['nodes/*/node.lock', 'node.lock'];

/** The files that each server creates in a new data directory. For a file, the first pattern that fits counts. */
export const markersByServer: Readonly<Record<string, readonly string[]>> = {
  postgres: ['global/pg_control'],
  patroni: ['global/pg_control'],
  etcd: ['member/snap/db'],
  // MySQL 8 has replaced the `.frm` files with mysql.ibd, and MariaDB has not.
  mysql: ['mysql.ibd', 'mysql/db.frm'],
  mongo: ['WiredTiger'],
  minio: ['.minio.sys/format.json'],
  // Written at every start (rabbit_vhost.erl, recover).
  rabbitmq: ['msg_stores/vhosts/*/.vhost'],
  elasticsearch: searchMarkers,
  opensearch: searchMarkers,
  mssql: ['*.mdf'],
};

/** Lists the data directories of this kind of server to which these paths belong. The top one is `.`. */
export function listMarkedDirectories(server: string, paths: readonly string[]): readonly string[] {
  const endings = (markersByServer[server] ?? []).map(
    (marker) => new RegExp(`(^|/)${marker.split('*').map(RegExp.escape).join('[^/]*')}$`),
  );
  const directories = paths.flatMap((path) => {
    const ending = endings.find((pattern) => pattern.test(path));
    return ending === undefined ? [] : path.replace(ending, '') || '.';
  });
  return [...new Set(directories)];
}

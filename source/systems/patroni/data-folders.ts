/** The data directory in the included stack (compose/patroni/patroni.yml). */
export const includedDirectory = '/var/lib/postgresql/data';
/** Names that a data directory often has inside a mount. `pgroot/data` is Spilo's. */
export const dataFolderNames = ['data', 'pgdata', 'patroni', 'pgroot/data'];

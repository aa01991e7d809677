const rowsPerMegabyte = 9_600;

/** Returns SQL that creates an indexed table, whose plain dump has about this size. */
export const createOrdersSql = (megabytes: number): string =>
  `create table orders as select n as id, hashint4(n) % 50000 as customer, md5(n::text) as code,
    timestamptz '2026-01-01' + n * interval '1 s' as at, n % 9999 / 100.0::float as total, 'leave the parcel at the door' as note
  from generate_series(1, ${Math.round(megabytes * rowsPerMegabyte)}) as n;
  alter table orders add primary key (id); create index on orders (customer); create index on orders (code)`;

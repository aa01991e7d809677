/** Selects one colon-separated part of each of paws-top's test writes in PostgreSQL, independently of the product's own query. */
export const markersSql = (prefix: string, part = 4): string =>
  `select split_part(encode(data, 'escape'), ':', ${part}) from pg_largeobject where encode(data, 'escape') like 'paws-top:${prefix}%'`;

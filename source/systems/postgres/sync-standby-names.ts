/** The parsed value of `synchronous_standby_names` (see the PostgreSQL documentation of that setting). */
export type SyncStandbyNames = Readonly<{ mode: 'off' | 'on' | 'quorum'; needed: number; names: readonly string[] }>;

/** Parses `a,b`, `2 (a,b)`, `FIRST 2 (a,b)`, `ANY 1 (a,"b c")`, `*` and the empty setting. */
export function parseSyncStandbyNames(setting: string): SyncStandbyNames {
  const text = setting.trim();
  if (text === '') return { mode: 'off', needed: 0, names: [] };
  const match = /^(?:(any|first)\s+)?(\d+)\s*\((.*)\)$/is.exec(text);
  const names = [...(match?.[3] ?? text).matchAll(/"((?:[^"]|"")*)"|[^,"\s]+/g)].map(
    (name) => name[1]?.replaceAll('""', '"') ?? name[0],
  );
  const mode = match?.[1]?.toLowerCase() === 'any' ? 'quorum' : 'on';
  return { mode, needed: match === null ? 1 : Number(match[2]), names };
}

/** Compares versions such as `3.0.2` or `3.0.2-1` numerically. */
export const isOlderVersion = (version: string, than: string): boolean =>
  version.localeCompare(than, 'en', { numeric: true }) < 0;

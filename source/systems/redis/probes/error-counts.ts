/** Reads Redis's counts of error replies by code (INFO errorstats), and subtracts the errors that paws-top caused. */
import type { Endpoint } from '../../../platform/platform.ts';
import type { RedisProbeResult } from '../types.ts';

/** Limits the codes that are read, because Lua scripts can invent any number of them. */
const maxCodes = 32;
const maxOwnCounters = 1_000;
const ownCounts = new Map<string, number>();

const keyOf = (endpoint: Endpoint | null, code: string): string => `${endpoint?.host} ${endpoint?.port} ${code}`;

export function countOwnError(endpoint: Endpoint, command: string, { message }: Error): void {
  if (ownCounts.size >= maxOwnCounters) ownCounts.clear();
  const [code = ''] = message.split(' ', 1);
  for (const key of [keyOf(endpoint, code), keyOf(endpoint, `${code} ${command}`)])
    ownCounts.set(key, (ownCounts.get(key) ?? 0) + 1);
}

/** Returns how many of a command's `rejections` are refusals that the server's ACL gave to this process. */
export function countOwnRefusals(endpoint: Endpoint | null, command: string, rejections: number): number {
  const key = keyOf(endpoint, `NOPERM ${command}`);
  const refusals = ownCounts.get(key) ?? 0;
  if (refusals <= rejections) return refusals;
  // A restart has reset the server's count. Our higher one would hide the clients' next refusals.
  ownCounts.set(key, rejections);
  return rejections;
}

/** Parses `errorstat_NOAUTH:count=3`. Use only a count's growth: a restart resets Redis's counts, but not ours. */
export function parseErrorCounts(info: string, endpoint: Endpoint | null): Pick<RedisProbeResult, 'errorCounts'> {
  const counts = [...info.matchAll(/^errorstat_([A-Z]{2,20}):count=(\d+)/gm)]
    .slice(0, maxCodes)
    .map(([, code = '', count]) => [code, Number(count) - (ownCounts.get(keyOf(endpoint, code)) ?? 0)] as const)
    .filter(([, count]) => count !== 0);
  return counts.length === 0 ? {} : { errorCounts: Object.fromEntries(counts) };
}

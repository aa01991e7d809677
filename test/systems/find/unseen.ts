import type { Finding } from '../../../source/systems/find/finding.ts';

/** Discovery rules that match no container. */
export const unseen: Finding = {
  runs: () => false,
  words: [],
  file: async () => null,
  names: () => [],
  port: 1,
  door: () => null,
};

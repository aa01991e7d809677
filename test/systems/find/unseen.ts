import type { Discovery } from '../../../source/systems/find/discovery-types.ts';

/** Discovery rules that match no container. */
export const undiscoverable: Discovery = {
  runs: () => false,
  words: [],
  file: async () => null,
  names: () => [],
  port: 1,
  door: () => null,
};

import type { DiscoveryRules } from '../../../source/systems/find/discovery-types.ts';

/** Discovery rules that match no container. */
export const undiscoverable: DiscoveryRules = {
  matchesCommand: () => false,
  imageKeywords: [],
  readConfigFile: async () => null,
  names: () => [],
  port: 1,
  listenConfig: () => null,
};

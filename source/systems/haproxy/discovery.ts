import { type DiscoveryRules, noCredentials } from '../find/discovery-types.ts';
import type { HaproxyConfiguration } from './configuration.ts';

export const haproxyDiscovery: DiscoveryRules = {
  matchesCommand: ({ program }) => program === 'haproxy' || program === 'haproxy-systemd-wrapper',
  imageKeywords: ['haproxy'],

  async readConfigFile({ args, env }, read) {
    const text = await (await import('./configuration.ts')).readConfiguration(args, read);
    return text === null ? null : (await import('./configuration.ts')).parseHaproxy(text, env);
  },
  names: () => [],
  port: 8404,
  serverFiles: async ({ file }) => ({ own: (file as HaproxyConfiguration | null)?.stats?.files ?? null }),
  listenConfig({ file }) {
    // `file` is the result of the method above, or null.
    const { stats, routes } = (file ?? { stats: null, routes: {} }) as HaproxyConfiguration;
    if (stats === null) return null;
    const { port, tls, uri, username, password } = stats;
    return {
      port,
      tls,
      path: uri,
      credentials: password === null ? noCredentials : { username, password },
      configured: routes,
    };
  },
};

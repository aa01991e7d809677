import { type DiscoveryRules, noCredentials } from '../find/discovery-types.ts';
import type { HaproxyConfiguration } from './configuration.ts';

export const haproxyDiscovery: DiscoveryRules = {
  matchesCommand: ({ program }) => program === 'haproxy' || program === 'haproxy-systemd-wrapper',
  imageKeywords: ['haproxy'],

  async readConfigFile({ args, env }, read) {
    const configuration = await import('./configuration.ts');
    const text = await configuration.readHaproxyConfigText(args, read);
    return text === null ? null : configuration.parseHaproxyConfig(text, env);
  },
  names: () => [],
  port: 8404,
  serverFiles: async ({ file }) => ({ own: (file as HaproxyConfiguration | null)?.stats?.files ?? null }),
  listenConfig({ file }) {
    // `file` is the result of `readConfigFile`, or null.
    const { stats, routes } = (file ?? { stats: null, routes: {} }) as HaproxyConfiguration;
    if (stats === null) return null;
    const { port, tls, uri, username, password } = stats;
    const credentials = password === null ? noCredentials : { username, password };
    return { port, tls, path: uri, credentials, configured: routes };
  },
};

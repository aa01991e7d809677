import type { Monitor } from '../../monitor/types.ts';
import type { ServiceReader } from './types.ts';

/** Reads through the monitor's connection. Each part loads its code on first use. */
export function createServiceReader(monitor: Monitor): ServiceReader {
  return {
    async openLogFeed(onChange) {
      const { StackLogFeed } = await import('./log-feed.ts');
      return new StackLogFeed(monitor, onChange);
    },
    async describe(container) {
      const { describeContainer } = await import('./description.ts');
      const { platform, details = [] } = monitor.readPlatform() ?? {};
      return platform == null ? [] : describeContainer(platform, details, container);
    },
    findHost(containerId) {
      const platform = monitor.readPlatform()?.platform;
      if (platform == null) return null;
      const { local, machine } = platform.hosts?.of(containerId) ?? platform;
      return local || machine.forwardsPorts ? 'localhost' : (machine.addresses[0] ?? machine.name);
    },
  };
}

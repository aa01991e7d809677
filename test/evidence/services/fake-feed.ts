import { onTestFinished } from 'vitest';
import type { Container } from '../../../source/base/topology.ts';
import { StackLogFeed } from '../../../source/evidence/services/log-feed.ts';
import type { StackView } from '../../../source/model/view.ts';
import type { FollowedLog } from '../../../source/monitor/types.ts';
import type { ContainerDetails } from '../../../source/platform/container.ts';
import type { TimedLine } from '../../../source/platform/log-lines.ts';

export function toDetails(container: Container, fields: Partial<ContainerDetails> = {}): ContainerDetails {
  return {
    container,
    argv: [],
    env: {},
    labels: {},
    origin: {},
    hostname: '',
    pid: 1,
    ports: [],
    networks: [],
    ...fields,
  };
}

/** The real feed, on logs that the test writes. `settings` are by service. */
export function openFakeFeed(view: StackView, settings: Readonly<Record<string, Partial<ContainerDetails>>> = {}) {
  const details = view.snapshot.containers.map((container) => toDetails(container, settings[container.service ?? '']));
  const logs = details.map((details): FollowedLog & { lines: TimedLine[] } => {
    return { details, lines: [], skewMs: 0, isSampled: false, failure: null, onLines: null, read: async () => {} };
  });
  const monitor = {
    store: { get: () => view, subscribe: () => () => {} },
    readPlatform: () => ({ platform: null, details }),
    followLogs: () => new Map(logs.map((log) => [log.details.container.id, log])),
  };
  const feed = new StackLogFeed(monitor, () => {});
  onTestFinished(() => feed.stop());

  let at = view.snapshot.at - 5_000;
  function write(service: string, ...texts: readonly string[]): void {
    const log = logs.find(({ details }) => details.container.service === service);
    const lines = texts.map((text) => ({ at: at++, text }));
    log?.lines.push(...lines);
    log?.onLines?.(lines);
  }
  return { feed, write };
}

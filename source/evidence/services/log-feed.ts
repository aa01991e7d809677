/** Merges the logs of a stack for the overview. It shares the streams of the diagnosis, so no line is fetched twice. */
import { ignoreError } from '../../base/debug.ts';
import { displayName } from '../../base/replicas.ts';
import { type Container, isApplication } from '../../base/topology.ts';
import { listAllContainers } from '../../model/snapshot.ts';
import type { FollowedLog, Monitor } from '../../monitor/types.ts';
import { readLogLines, type TimedLine } from '../../platform/log-lines.ts';
import { logWindowMs } from '../observe/log-source.ts';
import { createServiceRedactor } from './secrets.ts';
import { ServiceLog } from './service-log.ts';
import type { LogExcerpt, LogFeed, LoggedError } from './types.ts';

type FeedMonitor = Pick<Monitor, 'store' | 'followLogs' | 'readPlatform'>;

/** Each log takes a connection, which costs more through SSH or an API server. */
const maxLogs = { local: 64, remote: 24 };
const olderLineCount = 50;

export class StackLogFeed implements LogFeed {
  readonly #monitor: FeedMonitor;
  readonly #onChange: () => void;
  readonly #unsubscribe: () => void;
  /** By container ID. */
  readonly #logs = new Map<string, ServiceLog>();
  /** Undefined until a log has been shown. */
  #shown: string | null | undefined;
  #skippedCount = 0;

  constructor(monitor: FeedMonitor, onChange: () => void) {
    this.#monitor = monitor;
    this.#onChange = onChange;
    this.#unsubscribe = monitor.store.subscribe(() => this.#update());
    this.#update();
  }

  show(container: string | null): void {
    this.#shown = container;
    this.#update();
  }

  read(container: string | null, count: number, until: number): LogExcerpt {
    const logs = [...this.#logs.values()].filter((log) => container === null || log.container.name === container);
    let newest: { log: ServiceLog; line: TimedLine; at: number }[] = [];
    for (const log of logs) {
      const oldestAt = newest.at(-count)?.at ?? 0;
      if ((log.source.lines.at(-1)?.at ?? Infinity) - log.source.skewMs < oldestAt) continue;
      for (const line of log.listLast(count, until)) {
        const at = line.at - log.source.skewMs;
        if (at >= oldestAt) newest.push({ log, line, at });
      }
      newest = newest.sort((a, b) => a.at - b.at).slice(-count);
    }

    const failed = logs.find(({ source }) => source.failure !== null);
    return {
      lines: newest.map(({ log, line }) => log.toRecentLine(line)),
      sampled: logs.filter(({ source }) => source.isSampled).map((log) => displayName(log.container)),
      skippedCount: container === null ? this.#skippedCount : 0,
      failure: failed === undefined ? null : `${displayName(failed.container)}: ${failed.source.failure}`,
    };
  }

  listErrors(): readonly LoggedError[] {
    const now = this.#monitor.store.get()?.snapshot.at ?? 0;
    return [...this.#logs.values()].flatMap((log) => log.listErrors(now));
  }

  stop(): void {
    this.#unsubscribe();
    for (const log of this.#logs.values()) log.stop();
    this.#monitor.followLogs([]);
  }

  #update(): void {
    const containers = this.#chooseContainers();
    const sources = this.#monitor.followLogs(containers.map(({ id }) => id));
    for (const [id, log] of this.#logs) {
      if (sources.get(id) === log.source) continue;
      log.stop();
      this.#logs.delete(id);
    }

    for (const container of containers) {
      const source = sources.get(container.id);
      if (source === undefined) continue;
      const log = this.#logs.get(container.id) ?? this.#open(container, source);
      log.container = container;
      this.#logs.set(container.id, log);
    }
  }

  #chooseContainers(): readonly Container[] {
    const view = this.#monitor.store.get();
    if (view === null) return [];

    const started = listAllContainers(view.snapshot).filter(({ state }) => state !== 'missing' && state !== 'created');
    const members = this.#shown === undefined ? [] : started.filter((container) => !isApplication(container));
    const wanted = [...started.filter(isApplication), ...members];
    const limit = this.#monitor.readPlatform()?.platform?.local ? maxLogs.local : maxLogs.remote;
    const chosen = wanted.filter(({ name }, index) => index < limit || name === this.#shown);
    this.#skippedCount = wanted.length - chosen.length;
    return chosen;
  }

  #open(container: Container, source: FollowedLog): ServiceLog {
    const redact = createServiceRedactor(source.details, this.#monitor.readPlatform()?.details ?? []);
    const log = new ServiceLog({ container, source, redact, onChange: this.#onChange });
    this.#readOlderLines(log).catch(ignoreError('read the older lines of a log'));
    return log;
  }

  /** The diagnosis reads only the last minutes, in which a quiet service has logged nothing. */
  async #readOlderLines(log: ServiceLog): Promise<void> {
    const { source, container } = log;
    await source.read();
    const platform = this.#monitor.readPlatform()?.platform;
    const windowStart = (this.#monitor.store.get()?.snapshot.at ?? 0) + source.skewMs - logWindowMs;
    if (platform == null || source.lines.length >= olderLineCount || (container.startedAt ?? 0) > windowStart) return;

    const lines = await readLogLines({ platform, id: container.id }, { tail: olderLineCount });
    const end = source.lines[0]?.at ?? windowStart;
    log.olderLines = lines.filter(({ at }) => at < end);
    this.#onChange();
  }
}

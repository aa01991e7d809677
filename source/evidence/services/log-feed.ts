/** Merges the logs of a stack for the overview. It shares the streams of the diagnosis, so no line is fetched twice. */

import { ignoreError } from '../../base/debug.ts';
import { createLogRedactor } from '../../base/redact/log-redactor.ts';
import { displayName } from '../../base/replicas.ts';
import { type Container, isApplication } from '../../base/topology.ts';
import { createOwnLineTest } from '../../logs/own-statements.ts';
import { listAllContainers } from '../../model/snapshot.ts';
import type { FollowedLog, Monitor } from '../../monitor/types.ts';
import { createContainerRedactor } from '../../platform/container-secrets.ts';
import { readLogLines } from '../../platform/log-lines.ts';
import { findRequestedPath, formatGetRequest, Responses } from '../classify/responses.ts';
import { logWindowMs } from '../observe/log-source.ts';
import { saveRecovery } from '../recoveries.ts';
import { ServiceLog } from './service-log.ts';
import type { FailedGet, LogExcerpt, LogFeed, LoggedError, RecentLine } from './types.ts';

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
  /** The container whose log is shown, or null for all. While it is undefined, only applications are followed. */
  #shown: string | null | undefined;
  #skippedCount = 0;

  constructor(monitor: FeedMonitor, onChange: () => void) {
    this.#monitor = monitor;
    this.#onChange = onChange;
    this.#unsubscribe = monitor.store.subscribe(() => this.#update());
    this.#update();
  }

  show(container: string | null): void {
    if (container === this.#shown) return;
    this.#shown = container;
    this.#update();
  }

  read(container: string | null, count: number, until: number): LogExcerpt {
    const logs = [...this.#logs.values()].filter((log) => container === null || log.container.name === container);
    const failed = logs.find(({ source }) => source.failure !== null);
    return {
      lines: mergeLastLines(logs, count, until),
      sampled: logs.filter(({ source }) => source.isSampled).map((log) => displayName(log.container)),
      skippedCount: container === null ? this.#skippedCount : 0,
      failure: failed === undefined ? null : `${displayName(failed.container)}: ${failed.source.failure}`,
    };
  }

  listErrors(): readonly LoggedError[] {
    const now = this.#monitor.store.get()?.snapshot.at ?? 0;
    return [...this.#logs.values()].flatMap((log) => log.listErrors(now));
  }

  findFailedRequest(container: string, label: string | undefined): FailedGet | null {
    const source = [...this.#logs.values()].find((log) => log.container.name === container)?.source;
    const responses = new Responses();
    for (const line of source?.lines ?? []) responses.add(line, 0, source?.details.healthCheckPath);
    if (source === undefined || label === undefined) return null;

    // A finding names the last failure of a broken route or, if that may have been repaired, the last of all.
    const redact = createLogRedactor(source.details.env);
    const path = [responses.unresolved, responses.failures]
      .flatMap((failures) => findRequestedPath(failures.at(-1)?.line.text ?? '') ?? [])
      .find((candidate) => formatGetRequest(candidate, redact) === label);
    if (path === undefined) return null;
    return { path, noteSuccess: () => saveRecovery(source.details.container, Date.now()) };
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
    const redact = createContainerRedactor(source.details, this.#monitor.readPlatform()?.details ?? []);
    // A member's lines are mostly routine ones that the pane hides, so they wait for the frame of the next poll.
    const onChange = (): void => {
      if (isApplication(container) || container.name === this.#shown) this.#onChange();
    };
    const log = new ServiceLog({ container, source, redact, onChange });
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
    const isOwnLine = createOwnLineTest();
    log.setOlderLines(lines.filter(({ at, text }) => !isOwnLine(text) && at < end));
    this.#onChange();
  }
}

/** Only the entries that are shown are parsed and redacted. */
function mergeLastLines(logs: readonly ServiceLog[], count: number, until: number): readonly RecentLine[] {
  const tails = logs.flatMap((log) => log.listLast(count, until).map((entry) => ({ log, entry })));
  tails.sort((a, b) => a.entry.at - a.log.source.skewMs - (b.entry.at - b.log.source.skewMs));
  return tails.slice(-count).map(({ log, entry }) => log.toRecentLine(entry));
}

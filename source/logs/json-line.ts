import { formatLogTimestamp } from './archive/archive-format.ts';
import type { LogLevel, LogLine, LogSource } from './types.ts';

/** A log line in the JSON Lines format of `paws-top logs --json` and of saved files. */
export type JsonLogLine = {
  /** ISO 8601 in UTC with nanoseconds. */
  readonly at: string;
  /** null for a marker, which belongs to no service. */
  readonly service: string | null;
  /** The replica name, e.g. `api-2`. Absent if the service has only one container. */
  readonly replica?: string;
  readonly container: string | null;
  /** `note` is a line inserted by paws-top, such as a restart notice or a marker. */
  readonly stream: 'stdout' | 'stderr' | 'note';
  readonly level: LogLevel | null;
  readonly text: string;
  /** Number of bytes truncated from the end. Absent if the line is complete. */
  readonly cutBytes?: number;
};

const streams = { out: 'stdout', err: 'stderr', note: 'note' } as const;

export function toJsonLogLine(
  line: Pick<LogLine, 'at' | 'kind' | 'cut'> & Pick<JsonLogLine, 'level' | 'text'>,
  source: LogSource | null,
): JsonLogLine {
  return {
    at: formatLogTimestamp(line.at),
    service: source?.service ?? null,
    ...(source?.replica === undefined ? {} : { replica: source.replica }),
    container: source?.container ?? null,
    stream: streams[line.kind],
    level: line.level,
    text: line.text,
    ...(line.cut > 0 ? { cutBytes: line.cut } : {}),
  };
}

import type { LogLevel, LogLine, LogSource, LogTimestamp } from './types.ts';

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
    at: formatIsoTimestamp(line.at),
    service: source?.service ?? null,
    ...(source?.replica === undefined ? {} : { replica: source.replica }),
    container: source?.container ?? null,
    stream: streams[line.kind],
    level: line.level,
    text: line.text,
    ...(line.cut > 0 ? { cutBytes: line.cut } : {}),
  };
}

/** Formats a timestamp like `2026-11-23T21:04:11.123456789Z`. */
export const formatIsoTimestamp = ({ ms, ns }: LogTimestamp): string =>
  `${new Date(ms).toISOString().slice(0, -1)}${String(ns).padStart(6, '0')}Z`;

/**
 * Reads the output of `docker compose watch`, which has no format for programs. The messages are those of docker/compose,
 * pkg/compose/watch.go, from 2.26.0 to 5.5.0. Pure.
 */
import { stripVTControlCharacters } from 'node:util';
import { parseComposeWarnings } from '../platform/compose/project/dry-run.ts';

export type WatchLine =
  | { readonly kind: 'enabled' }
  /** Compose announces a sync before it copies, and says nothing when it has succeeded. */
  | { readonly kind: keyof typeof announcements; readonly services: readonly string[] }
  /** These name no service. `batch-failed` ends every failed sync, and repeats a failed build or creation. */
  | { readonly kind: 'build-failed' | 'start-failed' | 'batch-failed'; readonly text: string }
  | { readonly kind: 'warning' | 'output'; readonly text: string };

/** Until 2.32, a message names one service, as in `"api"`. Later ones have a list, as in `["api" "web"]`. */
const names = String.raw`\[?("[\w.-]+"(?: "[\w.-]+")*)\]?`;

const announcements = {
  syncing: new RegExp(`^Syncing (?:service )?${names} after `),
  // Only 2.30 to 2.32 announce a restart, together with its sync. Its end is reported since 2.30.
  restarting: new RegExp(`^Syncing and restarting (?:service )?${names} after `),
  restarted: new RegExp(String.raw`^service(?:\(s\))? ${names} restarted$`),
  building: new RegExp(String.raw`^Rebuilding service(?:\(s\))? ${names} after `),
  built: new RegExp(String.raw`^service(?:\(s\))? ${names} successfully built$`),
} as const;

/** The classic builder may leave its last line open. */
const buildFailure = /Build failed\. Error: (.*)/;
const startFailure = /^(?:Failed to recreate services?|Application failed to start) after update\. Error: (.*)/;
const batchFailure = /^Error handling changed files(?: for service [\w.-]+)?: (.*)/;

/** A restart also shows in the progress, except from 2.30 to 2.40. A rebuild also prints `Started`. */
export const parseRestartStep = (text: string): string | null =>
  /^\s*Container \S+\s+(Restarting|Started)$/.exec(text)?.[1] ?? null;

export function parseWatchLine(line: string): WatchLine {
  // Even with `--ansi never`, 2.26 clears the line before each message (cmd/formatter/logs.go).
  const text = stripVTControlCharacters(line).trimEnd();
  if (text === 'Watch enabled') return { kind: 'enabled' };

  for (const kind of ['syncing', 'restarting', 'restarted', 'building', 'built'] as const) {
    const quoted = announcements[kind].exec(text)?.[1];
    if (quoted !== undefined) return { kind, services: quoted.replaceAll('"', '').split(' ') };
  }

  const buildError = buildFailure.exec(text)?.[1];
  if (buildError !== undefined) return { kind: 'build-failed', text: buildError };
  const startError = startFailure.exec(text)?.[1];
  if (startError !== undefined) return { kind: 'start-failed', text: startError };

  const [warning] = parseComposeWarnings(text);
  if (warning === undefined) return { kind: 'output', text };
  const batchError = batchFailure.exec(warning)?.[1];
  return batchError === undefined ? { kind: 'warning', text: warning } : { kind: 'batch-failed', text: batchError };
}

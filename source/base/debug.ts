/** The debug log. Write `debug?.write(…)`: while the log is off, JavaScript does not even evaluate the arguments. */
import type { SystemName } from './topology.ts';

/** manual/troubleshooting.md says what each topic holds. */
export type DebugTopic =
  | ('run' | 'platform' | 'discovery' | 'route' | 'login' | 'tls' | 'poll' | 'verdict' | 'ignored')
  | ('docker' | 'kubernetes' | 'http' | 'process')
  | SystemName;

/** Never pass a request's body, an SQL value, a command's arguments or a variable's value. No method throws. */
export type DebugLog = {
  write(topic: DebugTopic, text: string): void;
  /** For decisions that are made again and again: writes the text unless it is the last one written under `key`. */
  writeIfNew(topic: DebugTopic, text: string, key?: string): void;
  /** Writes the text, then the error with its code and causes. */
  writeError(topic: DebugTopic, text: string, error: unknown): void;
  /** Writes the duration and outcome of a request when it ends. The caller still has to handle its failure. */
  track<T>(topic: DebugTopic, request: string, outcome: Promise<T>, describe?: (result: T) => string): void;
  /** Masks a secret from now on, in case a server or a library quotes it in an error. */
  hide(secret: string | null | undefined): void;
};

export let debug: DebugLog | null = null;

export function setDebugLog(log: DebugLog | null): void {
  debug = log;
}

/** Records an error that is deliberately not reported. `action` completes the words "could not". */
export function logIgnoredError(action: string, error: unknown): void {
  debug?.writeError('ignored', `could not ${action}`, error);
}

/** Creates a catch handler that records the error with `logIgnoredError`, and returns the fallback. */
export function ignoreError(action: string): (error: unknown) => undefined;
export function ignoreError<T>(action: string, fallback: T): (error: unknown) => T;
export function ignoreError(action: string, fallback?: unknown): (error: unknown) => unknown {
  return (error) => {
    logIgnoredError(action, error);
    return fallback;
  };
}

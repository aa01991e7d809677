import process from 'node:process';
import { debug } from './debug.ts';

const reported = new Set<string>();
let isRedirected = false;
let report = (text: string): void => void process.stderr.write(`paws-top: warning: ${text}\n`);

/** Reports a non-fatal problem. Each distinct text is reported only once, because files are re-read repeatedly. */
export function warnOnce(text: string): void {
  if (reported.has(text)) return;
  reported.add(text);
  debug?.write('run', `warning: ${text}`);
  report(text);
}

/** Sends past and future warnings to `receiver`. The terminal UI needs this, because stderr would draw over it. */
export function redirectWarnings(receiver: (text: string) => void): void {
  isRedirected = true;
  report = receiver;
  for (const text of reported) receiver(text);
}

export const areWarningsRedirected = (): boolean => isRedirected;

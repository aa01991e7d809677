import process from 'node:process';

const reported = new Set<string>();
let report = (text: string): void => void process.stderr.write(`paws-top: warning: ${text}\n`);

/** Reports a problem that does not stop the command. Files are read again and again, so each text is reported once. */
export function warnOnce(text: string): void {
  if (reported.has(text)) return;
  reported.add(text);
  report(text);
}

/** Sends past and future warnings to `receiver`. The screen needs this, because stderr would draw over it. */
export function redirectWarnings(receiver: (text: string) => void): void {
  report = receiver;
  for (const text of reported) receiver(text);
}

/** Turns what the code reports into the lines of the debug log: one line for each entry, without secrets. */

import type { DebugLog, DebugTopic } from '../../base/debug.ts';
import { codeOf, extractSafeMessage, firstLineOf } from '../../base/redact/error-message.ts';
import { createLogRedactor } from '../../base/redact/log-redactor.ts';
import { systemNames } from '../../systems/by-system.ts';

export type ClosableDebugLog = DebugLog & {
  /** Lists the requests that have not ended, because a hung one would otherwise leave no line. */
  writePendingRequests(): void;
};

type PendingRequest = { readonly topic: DebugTopic; readonly request: string; readonly startedAt: number };

const maxTextLength = 2_000;
const maxRememberedTexts = 10_000;
const maxCauses = 3;

/** A password that occurs in these words is not masked, because masking it in ordinary text would reveal it. */
const ordinaryWords = [...systemNames, 'postgresql', 'password', 'default', 'localhost', 'true', 'false'].join(' ');

/** `append` receives whole lines, and must not throw. */
export function createDebugLog(append: (line: string) => void): ClosableDebugLog {
  /** For `writeIfNew`: the text that was last written under each key. */
  const lastTexts = new Map<string, string>();
  const pending = new Set<PendingRequest>();
  const secrets = new Set<string>();
  let redact = createLogRedactor({});

  function write(topic: DebugTopic, text: string): void {
    // Redact before shortening, because a secret that was cut in two would no longer be recognised.
    const redacted = escapeControls(redact(text));
    const shortened = redacted.length > maxTextLength ? `${redacted.slice(0, maxTextLength)}…` : redacted;
    append(`${new Date().toISOString()} ${topic.padEnd(10)} ${shortened}\n`);
  }

  /** Registers a secret, which all later lines show as `***`. */
  function hide(secret: string | null | undefined): void {
    if (secret == null || secrets.has(secret) || ordinaryWords.includes(secret)) return;

    // Mask each word of the secret too, because a message may be cut to one line or have its white space collapsed.
    for (const form of [secret, ...secret.split(/\s+/)]) if (!ordinaryWords.includes(form)) secrets.add(form);
    redact = createLogRedactor({}, secrets);
  }

  return {
    write,
    hide,
    writeIfNew(topic, text, key = text) {
      if (lastTexts.get(key) === text) return;
      if (lastTexts.size >= maxRememberedTexts) lastTexts.clear();
      lastTexts.set(key, text);
      write(topic, text);
    },
    writeError: (topic, text, error) => write(topic, `${text}: ${describeError(error)}`),
    track(topic, request, outcome, describe = () => 'ok') {
      const entry = { topic, request, startedAt: performance.now() };

      const finish = (result: string): void => {
        pending.delete(entry);
        write(topic, `${request} (${elapsedMs(entry)} ms): ${result}`);
      };

      pending.add(entry);
      void outcome.then(describe).then(finish, (error: unknown) => finish(`failed: ${describeError(error)}`));
    },
    writePendingRequests() {
      for (const entry of pending) write(entry.topic, `${entry.request} (${elapsedMs(entry)} ms): has not ended`);
    },
  };
}

const elapsedMs = ({ startedAt }: PendingRequest): number => Math.round(performance.now() - startedAt);

/** Shows control characters as `\u{1b}` instead of removing them, because one may be the problem being debugged. */
const escapeControls = (text: string): string =>
  text.replace(/[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/gu, (character) => `\\u{${character.codePointAt(0)?.toString(16)}}`);

function describeError(error: unknown, depth = 0): string {
  if (!(error instanceof Error)) return typeof error === 'string' ? firstLineOf(error) : 'an unknown error';

  const code = codeOf(error);
  const message = extractSafeMessage(error);
  const text = message.includes(code) ? message : `${message} [${code}]`;
  if (depth >= maxCauses) return text;

  const causes: readonly unknown[] = error instanceof AggregateError ? error.errors : [error.cause];
  const described = causes.filter((cause) => cause != null).map((cause) => describeError(cause, depth + 1));
  return described.length === 0 ? text : `${text}; caused by: ${described.join('; and by: ')}`;
}

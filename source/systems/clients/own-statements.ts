/** Recognises paws-top's own statements and logins in a server's statistics and log, which do not name the client. */
import { inEveryThread } from '../../base/threads.ts';

/** The prefix of paws-top's monitoring statements. pg_stat_statements may keep it in the text that it lists. */
export const ownStatementTag = '/* paws-top */ ';

const maxTexts = 300;
/** A statement with fewer than `min` letters, such as BEGIN, never matches: it may as well be the application's. */
const signatureLength = { min: 20, max: 120 };

const sentTexts = new Map<string, { readonly text: string; signatures?: readonly string[] }>();

const addSentText = inEveryThread('addSentText', (kind: string, text: string) => void sentTexts.set(kind, { text }));

/** Remembers one text for each `kind`, a key shared by statements that differ only in their values. */
export function rememberOwnStatement(kind: string, text: string): void {
  if (sentTexts.size < maxTexts && !sentTexts.has(kind)) addSentText(kind, text);
}

/**
 * Reduces a statement to its first letters, by which it is compared. Constants are dropped, because pg_stat_statements
 * replaces them with parameters.
 */
const toSignature = (sql: string): string =>
  sql.replace(/'[^']*'|\b(?:true|false|null|epoch)\b|[^a-z]/gi, '').slice(0, signatureLength.max);

/** Whether this process has sent a statement that pg_stat_statements lists with this text. */
export function isOwnStatement(text: string): boolean {
  if (text.startsWith(ownStatementTag)) return true;
  const signature = toSignature(text.slice(0, 2_000));
  if (signature.length < signatureLength.min) return false;

  for (const sent of sentTexts.values()) {
    // The server lists each statement of a text with several separately.
    sent.signatures ??= [sent.text, ...sent.text.split(';')].map(toSignature);
    if (sent.signatures.includes(signature)) return true;
  }
  return false;
}

const maxRefusals = 300;
/** How far a refusal and its log line may be apart in time, given network delay and an inexact engine clock. */
const refusalWindowMs = 2_000;
const refusals: Readonly<{ text: string; at: number }>[] = [];

const addRefusal = inEveryThread('addRefusal', (text: string, at: number) => {
  refusals.push({ text, at });
  if (refusals.length > maxRefusals) refusals.shift();
});

/** Remembers the error with which PostgreSQL refused a login of paws-top. The server logs the same text. */
export function rememberOwnRefusal(text: string): void {
  addRefusal(text, Date.now());
}

/** Whether a logged error is a refused login of paws-top. Each matches once, so a client's equal errors remain. */
export function takeOwnRefusal(text: string, at: number): boolean {
  const index = refusals.findIndex((refusal) => refusal.text === text && Math.abs(refusal.at - at) <= refusalWindowMs);
  if (index >= 0) refusals.splice(index, 1);
  return index >= 0;
}

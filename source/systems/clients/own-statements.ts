/** Recognises paws-top's own statements and logins in a server's statistics and log, which do not name the client. */

/** Begins each statement that only watches. pg_stat_statements may keep it. */
export const ownStatementTag = '/* paws-top */ ';

const maxTexts = 300;
/** A shorter statement, such as BEGIN, is as likely to be the application's. */
const signatureLength = { min: 20, max: 120 };

const sentTexts = new Map<string, { readonly text: string; signatures?: readonly string[] }>();

/** `kind` is the same for texts that differ only in their values. */
export function rememberOwnStatement(kind: string, text: string): void {
  if (sentTexts.size < maxTexts && !sentTexts.has(kind)) sentTexts.set(kind, { text });
}

/** Keeps the first letters outside constants, which pg_stat_statements replaces with parameters. */
const toSignature = (sql: string): string =>
  sql.replace(/'[^']*'|\b(?:true|false|null|epoch)\b|[^a-z]/gi, '').slice(0, signatureLength.max);

/** Whether this process has sent a statement that pg_stat_statements lists with this text. */
export function isOwnStatement(text: string): boolean {
  if (text.startsWith(ownStatementTag)) return true;
  const signature = toSignature(text.slice(0, 2_000));
  if (signature.length < signatureLength.min) return false;

  for (const sent of sentTexts.values()) {
    sent.signatures ??= [sent.text, ...sent.text.split(';')].map(toSignature);
    if (sent.signatures.includes(signature)) return true;
  }
  return false;
}

const maxRefusals = 300;
/** Allows for the answer's way to us, and for an error in the estimate of the engine's clock. */
const refusalWindowMs = 2_000;
const refusals: Readonly<{ text: string; at: number }>[] = [];

/** PostgreSQL logs a refused login with the text that it sends to the client. */
export function rememberOwnRefusal(text: string): void {
  refusals.push({ text, at: Date.now() });
  if (refusals.length > maxRefusals) refusals.shift();
}

/** Whether a logged error is a refusal of this process. Each explains one line, so a client's equal errors remain. */
export function takeOwnRefusal(text: string, at: number): boolean {
  const index = refusals.findIndex((refusal) => refusal.text === text && Math.abs(refusal.at - at) <= refusalWindowMs);
  if (index >= 0) refusals.splice(index, 1);
  return index >= 0;
}

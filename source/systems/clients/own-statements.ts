/** Recognises paws-top's own statements in a server's statistics and log, which do not name the client. */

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

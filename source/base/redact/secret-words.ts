/** These suggest a secret wherever they occur in a name. */
const fragments =
  /passw|passphrase|passcode|pwd|secret|token|credential|crypt|bearer|[a-z][_-]key|apikey|accesskey|privatekey/i;
/** These do so only at the end of a name or of one of its parts: `requirepass` and `userPin`, but not `passenger` or `author`. */
const parts = /(?:pass|auth|authorization|(?<![a-z])(?:pw|pin|t?otp|jwt|cvv|cookie))(?![a-z])/i;

/** The words of camelCase names, separated as in snake_case. */
export const separateWords = (text: string): string => text.replace(/([a-z])(?=[A-Z])/g, '$1_');

/** Whether the text contains a word that names a secret. */
export function mentionsSecret(text: string): boolean {
  return [text, separateWords(text)].some((form) => fragments.test(form) || parts.test(form));
}

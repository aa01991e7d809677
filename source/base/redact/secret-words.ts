/** These suggest a secret wherever they occur in a name. */
const fragments =
  /pass(?:w|phrase|code|hash|key)|pwd|psw|pwhash|secret|token|credential|crypt|bearer|[a-z][_-]key|(?:api|access|priv|private|enc|master|signing)key/i;
/** Whoever knows a session's id or a one-time code can log in with it. Redis keys have the id after a colon. */
const logins = /sess(?:ion)?(?:_?id|s?:(?!:))|(?:auth|access|recovery|backup|reset|verification)_?code/i;
/** These do so only at the end of a name or of one of its parts: `requirepass` and `userPin`, but not `passenger` or `author`. */
const parts = /(?:pass|pw|auth|authorization|(?<![a-z])(?:pin|t?otp|mfa|jwt|cvv|cookie|creds))(?![a-z])/i;

/** The words of camelCase names, separated as in snake_case. */
export const separateWords = (text: string): string => text.replace(/([a-z])(?=[A-Z])/g, '$1_');

/** Whether the text contains a word that names a secret. */
export function mentionsSecret(text: string): boolean {
  return [text, separateWords(text)].some((form) => [fragments, logins, parts].some((words) => words.test(form)));
}

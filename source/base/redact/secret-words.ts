/** Substrings that suggest a secret anywhere in a name. */
const fragments =
  /pass(?:w|phrase|code|hash|key)|pwd|psw|pwhash|secret|token|credential|crypt|bearer|[a-z][_-]key|(?:api|access|priv|private|enc|master|signing)key/i;
/** Session ids and one-time codes, which are enough to log in. In Redis keys the id follows a colon. */
const logins = /sess(?:ion)?(?:_?id|s?:(?!:))|(?:auth|access|recovery|backup|reset|verification)_?code/i;
/** Terms that suggest a secret only at the end of a name part: `requirepass`, `userPin`, but not `passenger`. */
const parts = /(?:pass|pw|auth|authorization|(?<![a-z])(?:pin|t?otp|mfa|jwt|cvv|cookie|creds))(?![a-z])/i;

/**
 * Every text that mentions a secret has one of these stems. Most log lines have none, which is quick to find out. Sharing
 * the first letters saves a third of that time.
 */
export const secretStems =
  /p(?:ass|s?w|in)|se(?:cret|ss)|token|c(?:red|rypt|vv|ookie|ode(?<=[nhpsty]_?code))|bearer|key|auth|otp|mfa|jwt/i;

/** Inserts underscores between the parts of camelCase names. */
export const splitCamelCase = (text: string): string => text.replace(/([a-z])(?=[A-Z])/g, '$1_');

export function mentionsSecret(text: string): boolean {
  if (!secretStems.test(text)) return false;
  return hasSecretTerm(text) || hasSecretTerm(splitCamelCase(text));
}

const hasSecretTerm = (text: string): boolean => fragments.test(text) || logins.test(text) || parts.test(text);

/** etcd's cluster token only tells clusters apart, and is often the project's name (etcd.io, "Clustering Guide"). */
export const isPublicVariable = (name: string): boolean => name === 'ETCD_INITIAL_CLUSTER_TOKEN';

/** Names that hold no secret, such as `PASSWORD_FILE` and `auth_user`, unlike `PGPASSWORD_SUPERUSER`. */
const descriptions =
  /(?:file|path|dir|sock|type|method|auth[_-]?(?:user|local|host)|encryption|stdin|timeout|enabled|error|exception)$/i;

/** Whether the value of a variable, an option or a field with this name is a secret. */
export function namesSecretValue(name: string): boolean {
  return mentionsSecret(name) && !descriptions.test(name) && !isPublicVariable(name);
}

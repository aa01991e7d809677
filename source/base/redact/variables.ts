/** Redacts a container's settings for display. Unlike in a log, masking too much costs little here. */
import { isSecretVariable } from './variable-secrets.ts';

const mask = '***';
const tokenAsUrlUser = /(?<=\bhttps?:\/\/)[^\s/@:]+(?=@)/g;
/** Does not match the tag in an image reference such as `app:1.0@sha256:…`. */
const passwordWithoutScheme = /(?<=(?:^|[\s=])[\w.-]{1,64}:)(?!\/\/)\S{1,200}(?=@(?!sha256:))/g;
const longWord = /[\w+=-]{20,}/g;
/** A generated key changes between letters and digits far more often than a name or a version does. */
const minKeyAlternations = 3;

/** Masks what looks like a generated key, a token that is the user of an HTTP URL, and `USER:PASSWORD@` without a scheme. */
export function maskKeys(text: string): string {
  return text
    .replace(tokenAsUrlUser, mask)
    .replace(passwordWithoutScheme, mask)
    .replace(longWord, (word) => ((word.match(/\d[a-z]/gi)?.length ?? 0) >= minKeyAlternations ? mask : word));
}

/** `redact` removes the secrets that are a part of a value, such as the password in a URL. */
export function redactVariable(name: string, value: string, redact: (text: string) => string): string {
  if (value === '') return value;
  return isSecretVariable(name) || value.includes('PRIVATE KEY') ? mask : redact(value);
}

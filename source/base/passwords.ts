/** As SQL writes a text; one that is cut off has no closing quote. */
const literal = String.raw`(?:e?'(?:[^'\\]+|''|\\[\s\S]?)*(?:'|$)|\$(\w{0,63})\$[\s\S]*?(?:\$\2\$|$))`;
const word = String.raw`(?:passw(?:or)?d|secret|token|api[_-]?key)\w{0,20}`;
/** `password 'x'`, `password = 'x'`, as a plan has it `(password)::text = 'x'`, and what pgcrypto is given. */
const quoted = new RegExp(String.raw`(${word}(?:\s+|["\)]{0,2}(?:::text)?\s*=\s*)|\bcrypt\(\s*)${literal}`, 'gi');
/** `password=x` of connection strings, URLs and variables; `"password": "x"`. */
const assigned = new RegExp(String.raw`(${word}(?:\s*=\s*|"\s*:\s*))(?:"[^"]*"?|(?!\$\d+\b|crypt\()[^\s';&]+)`, 'gi');
const marked = /passw|secret|token|key|crypt|:\/\//i;

/** A statement, command or URL without what stands where passwords do. A value that nothing marks as one stays. */
export const withoutPasswords = (text: string): string =>
  !marked.test(text)
    ? text
    : text
        .replace(/(password\s*=\s*)''[^']+''/gi, '$1…')
        .replace(quoted, "$1'…'")
        .replace(assigned, '$1…')
        .replace(/(:\/\/[^\s:@/']*:)[^\s/']+@/g, '$1…@');

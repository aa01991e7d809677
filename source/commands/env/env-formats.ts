import { quoteForScript } from '../../base/quoting.ts';
import type { ClientEnvironment } from '../../systems/clients/connection-strings.ts';

export type EnvironmentText = Pick<ClientEnvironment, 'notes'> & { readonly text: string };

export function formatForShell({ variables, notes }: ClientEnvironment): EnvironmentText {
  const lines = Object.entries(variables).map(([name, value]) => `export ${name}=${quoteForScript(value)}\n`);
  return { text: lines.join(''), notes };
}

export function formatAsJson({ variables, notes }: ClientEnvironment): EnvironmentText {
  return { text: `${JSON.stringify({ schema: 1, variables, notes }, null, 2)}\n`, notes };
}

/** Formats a `.env` file. Programs disagree on escapes, so this follows Compose's rules and warns if it needs any. */
export function formatAsDotenv({ variables, notes }: ClientEnvironment): EnvironmentText {
  const entries = Object.entries(variables);
  const lines = entries.map(([name, value]) => `${name}=${quoteForDotenv(value)}\n`);
  const warnings = entries
    .filter(([, value]) => needsEscapes(value))
    .map(([name]) => `${name} is escaped as Compose expects; other programs may misread it, so prefer --json`);
  return { text: lines.join(''), notes: [...notes, ...warnings] };
}

function needsEscapes(value: string): boolean {
  const hasBackslashOrLineBreak = /[\\\r\n]/.test(value);
  const fitsNeitherQuote = value.includes("'") && /["$]/.test(value);
  return hasBackslashOrLineBreak || fitsNeitherQuote;
}

function quoteForDotenv(value: string): string {
  // Leave a plain value unquoted, because `docker run --env-file` would keep the quotes.
  if (/^[\w@%+=:,./?-]*$/.test(value)) return value;
  if (!/['\\\r\n]/.test(value)) return `'${value}'`;

  const escaped = value.replace(/["$\\]/g, '\\$&');
  return `"${escaped.replaceAll('\n', '\\n').replaceAll('\r', '\\r')}"`;
}

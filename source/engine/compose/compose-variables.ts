export type Variables = Readonly<Record<string, string | undefined>>;

/**
 * Interpolates variables like Compose (compose-spec, interpolation): `$X`, `${X}`, `${X-default}`, `${X:-default}`,
 * `$$`. A missing required variable (`${X:?why}`) becomes empty; this function does not validate it.
 */
export function interpolate(text: string, variables: Variables): string {
  return text.replace(
    /\$(?:(\$)|(\w+)|\{(\w+)(?:(:?)([-+?])([^}]*))?\})/g,
    (_, dollar, bare, name, colon, kind, word) => {
      if (dollar !== undefined) return '$';
      const value = variables[bare ?? name];
      const given = value !== undefined && !(colon === ':' && value === '');
      if (kind === '-') return given ? value : word;
      if (kind === '+') return given ? word : '';
      return value ?? '';
    },
  );
}

/** Returns the variable's name if the text consists of exactly one variable, otherwise null. */
export function onlyVariable(text: string): string | null {
  return /^\$(?:(\w+)|\{(\w+)[^}]*\})$/.exec(text)?.slice(1).find(Boolean) ?? null;
}

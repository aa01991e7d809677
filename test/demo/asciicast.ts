/**
 * A terminal recording in asciicast version 2 format (docs.asciinema.org/manual/asciicast/v2), with output (`o`) and
 * marker (`m`) events. Times are seconds since the start.
 */
export type Asciicast = {
  readonly columns: number;
  readonly rows: number;
  readonly title: string;
  readonly events: readonly CastEvent[];
};
export type CastEvent = { readonly at: number; readonly kind: 'o' | 'm'; readonly text: string };

/** Players shorten pauses that are longer than this, in seconds. */
const idleLimit = 2;

/** Serialises a recording: a header line, then one line per event. */
export function writeAsciicast({ columns, rows, title, events }: Asciicast): string {
  const header = {
    version: 2,
    width: columns,
    height: rows,
    title,
    idle_time_limit: idleLimit,
    env: { TERM: 'xterm-256color' },
  };
  const lines = events.map(({ at, kind, text }) => JSON.stringify([Math.round(at * 1_000) / 1_000, kind, text]));
  return `${[JSON.stringify(header), ...lines].join('\n')}\n`;
}

/** Parses an asciicast file, skipping other event kinds (input, resize). Throws if it is not version 2. */
export function readAsciicast(text: string): Asciicast {
  const [first = '', ...rest] = text.trimEnd().split('\n');
  const header = JSON.parse(first) as { version?: number; width?: number; height?: number; title?: string };
  const { version, width: columns, height: rows, title = '' } = header;
  if (version !== 2 || columns === undefined || rows === undefined) throw new Error('not an asciicast of version 2');
  const events = rest.flatMap((line): CastEvent[] => {
    const [at, kind, data] = JSON.parse(line) as [number, string, string];
    return kind === 'o' || kind === 'm' ? [{ at, kind, text: data }] : [];
  });
  return { columns, rows, title, events };
}

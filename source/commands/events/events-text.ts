import { eventAttributionSuffix, type StackEvent } from '../../base/events.ts';
import { formatDate, formatTimeOfDay, pad, sanitizeLine } from '../../base/format.ts';
import type { Incident } from '../../model/incident.ts';
import { formatIncident } from '../../stack/incident-text.ts';
import { type Colour, colourize, type TextOptions, toAsciiText } from '../../text/plain-table.ts';

/** An output format for events and incidents. Each method returns newline-terminated text. */
export type EventFormat = {
  event(event: StackEvent): string;
  /** Called when an incident opens and again when it closes. */
  incident(incident: Incident): string;
};

/** Negative ids mark events from before monitoring began. */
const pastField = (id: number): { readonly past?: true } => (id < 0 ? { past: true } : {});

/** JSON Lines format. Timestamps are ISO 8601 and durations are in ms. */
export const jsonEventFormat: EventFormat = {
  event({ id, at, seenAt, source, by, subject, level, code, text, fact }) {
    const times = { at: iso(at), seenAt: iso(seenAt) };
    const fields = { schema: 1, id, ...times, source, by, subject, level, code, text };
    return toJsonLine({ ...fields, ...(fact === null ? {} : { fact }), ...pastField(id) });
  },
  incident(incident) {
    const { from, to, outageSince, outageMs, phases, open: _, id, system, symptom, hasFailedWrite, ...rest } = incident;
    // Version 1 of the JSON schema calls these two fields `sign` and `proven`.
    const fields = { id, system, sign: symptom, ...rest, proven: hasFailedWrite };
    const durations = {
      outageMs: rounded(outageMs),
      phases: Object.fromEntries(Object.entries(phases).map(([name, ms]) => [name, rounded(ms)])),
    };
    const times = { from: iso(from), to: isoOrNull(to), outageSince: isoOrNull(outageSince) };
    const text = formatIncident(incident);
    return toJsonLine({ schema: 1, incident: { ...fields, ...durations, ...times, text }, ...pastField(id) });
  },
};

const toJsonLine = (value: object): string => `${JSON.stringify(value)}\n`;
const rounded = (ms: number | null): number | null => (ms === null ? null : Math.round(ms));
const iso = (at: number): string => new Date(at).toISOString();
const isoOrNull = (at: number | null): string | null => (at === null ? null : iso(at));

type Mark = readonly [unicode: string, ascii: string, Colour];
const marks: Readonly<Record<StackEvent['level'], Mark>> = {
  good: ['●', '+', 'green'],
  info: ['·', '.', 'dim'],
  warning: ['▲', '!', 'yellow'],
  bad: ['✖', 'x', 'red'],
};

/**
 * Text format: `21:03:58.412 ✖ docker patroni1 killed (exit 137) · drill patroni-leader-kill`. Incidents are printed
 * once closed. A date line is printed whenever the day changes, starting from the day of `now` (epoch ms).
 */
export function createTextEventFormat({ color, ascii = false }: Omit<TextOptions, 'width'>, now: number): EventFormat {
  let day = formatDate(now);
  const formatLine = (at: number, [symbol, asciiSymbol, colour]: Mark, origin: string, text: string) => {
    const lineDay = formatDate(at);
    const date = lineDay === day ? '' : `${colourize(lineDay, 'bold', color)}\n`;
    day = lineDay;
    const mark = colourize(ascii ? asciiSymbol : symbol, colour, color);
    const message = ascii ? toAsciiText(text) : text;
    const time = colourize(formatTimeOfDay(at, true), 'dim', color);
    const source = colourize(pad(origin, 8), 'dim', color);
    return `${date}${time} ${mark} ${source} ${message}\n`;
  };
  return {
    event(event) {
      const attribution = sanitizeLine(eventAttributionSuffix(event));
      const message = sanitizeLine(event.text) + (attribution === '' ? '' : colourize(attribution, 'dim', color));
      return formatLine(event.at, marks[event.level], event.source, message);
    },
    incident(incident) {
      if (incident.to === null) return '';
      const message = colourize(formatIncident(incident), 'bold', color);
      return formatLine(incident.to, ['■', '#', 'bold'], 'incident', message);
    },
  };
}

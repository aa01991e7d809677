import type { Asciicast, CastEvent } from './asciicast.ts';

/** One playback step. It happens after `ms` of playback time, which corresponds to `realMs` of recorded time. */
export type PlaybackStep = {
  readonly ms: number;
  readonly realMs: number;
  readonly output: string;
  readonly cue: { readonly name: string; readonly value: string } | null;
};

/**
 * Retimes a recording by the cues in its markers: `cut` starts playback (earlier output appears at once), `speed N`
 * plays N times faster, and `hold MS` freezes the picture. Other cues are passed through: `say TEXT`, `key NAME`, `type
 * LETTER`, `chapter NAME`, `end`.
 */
export function applyCues({ events }: Asciicast): readonly PlaybackStep[] {
  const steps: PlaybackStep[] = [];
  let [seenAt, speed, started] = [0, 1, false];
  for (const { at, kind, text } of events) {
    const realMs = started ? (at - seenAt) * 1_000 : 0;
    const passed = { ms: realMs / speed, realMs, output: '', cue: null };
    seenAt = at;
    if (kind === 'o') {
      steps.push({ ...passed, output: text });
      continue;
    }
    const [, name = '', value = ''] = /^(\S+) ?(.*)$/s.exec(text) ?? [];
    steps.push({ ...passed, cue: { name, value } });
    if (name === 'cut') started = true;
    if (name === 'speed') speed = Number(value);
    if (name === 'hold') steps.push({ ms: Number(value), realMs: 0, output: '', cue: null });
  }
  return steps;
}

/** Returns the retimed recording as a playable asciicast, keeping only the chapter markers. */
export function toEditedCast(cast: Asciicast): Asciicast {
  const events: CastEvent[] = [];
  let [at, before] = [0, ''];
  for (const { ms, output, cue } of applyCues(cast)) {
    at += ms / 1_000;
    if (at === 0) before += output;
    else if (output !== '') events.push({ at, kind: 'o', text: output });
    if (cue?.name === 'chapter') events.push({ at, kind: 'm', text: cue.value });
  }
  return { ...cast, events: [{ at: 0, kind: 'o', text: before }, ...events] };
}

/** Appends a recording on a terminal that is reset. Each is used up to its `end`, and the second starts at its `cut`. */
export function joinCasts(first: Asciicast, second: Asciicast): Asciicast {
  const findCue = ({ events }: Asciicast, name: string): number =>
    events.findIndex(({ kind, text }) => kind === 'm' && text === name);
  const before = first.events.slice(0, findCue(first, 'end'));
  const joinedAt = before.at(-1)?.at ?? 0;
  const cutAt = second.events[findCue(second, 'cut')]?.at ?? 0;
  const after = second.events
    .slice(0, findCue(second, 'end') + 1)
    .map((event) => ({ ...event, at: joinedAt + Math.max(0, event.at - cutAt) }));
  return { ...first, events: [...before, { at: joinedAt, kind: 'o', text: '\x1bc' }, ...after] };
}

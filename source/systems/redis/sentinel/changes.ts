import type { Fact } from '../../../base/events.ts';
import { list } from '../../../base/format.ts';
import type { Difference } from '../../../stack/differences.ts';
import type { SentinelReport } from '../../../stack/report.ts';
import { fact, type Mood, pairs, tell } from '../../kit/changes.ts';
import type { Meaning } from '../../system.ts';
import { disagreementOf } from './facts.ts';

/** Lists changes in the Sentinels' view of the master (identity, s_down, o_down) and in their ability to fail over. */
export function sentinelChanges(old: SentinelReport, now: SentinelReport): Difference[] {
  const say = (level: Mood, text: string, subject: string | null = null) => tell('sentinel', level, text, subject);
  const changed = pairs(old.members, now.members).filter(({ is }) => is.reading === 'ok');
  const viewsOf = (report: SentinelReport) =>
    report.members.flatMap((row) =>
      row.reading === 'ok' && row.masterSeen !== null ? [[row.name, row.masterSeen] as const] : [],
    );
  const [split, views] = [disagreementOf(viewsOf(now)), viewsOf(now)];
  const agreed = fact('sentinel.agreement', split);
  const flag = (key: 'sdown' | 'odown', wanted: boolean) =>
    changed.filter(({ was, is }) => is[key] === wanted && was[key] === !wanted && was.masterSeen === is.masterSeen);
  const flags = (['sdown', 'odown'] as const).flatMap((key) => {
    const word = key === 'sdown' ? 's_down' : 'o_down';
    return [true, false].flatMap((wanted) => {
      const from = flag(key, wanted);
      const master = from[0]?.is.masterSeen;
      if (master == null) return [];
      const names = list(from.map(({ is }) => is.name));
      const told = say(wanted ? 'bad' : 'good', `${wanted ? '+' : '−'}${word} ${master} · ${names}`, master);
      const by = from[0]?.is.name ?? null;
      return [{ ...told, ...fact(`sentinel.${key}.${master}`, wanted ? 'yes' : 'no'), by }];
    });
  });
  const able = (report: SentinelReport) => report.verdict !== 'down';
  return [
    ...flags,
    ...(split !== null && split !== disagreementOf(viewsOf(old)) ? [{ ...say('warning', split), ...agreed }] : []),
    ...(split === null && views.length > 0 && disagreementOf(viewsOf(old)) !== null
      ? [{ ...say('good', `Sentinels agree on ${views[0]?.[1]}`), ...agreed }]
      : []),
    ...changed
      .filter(({ was, is }) => was.tilt !== is.tilt && was.tilt !== null)
      .map(({ is }) => ({
        ...say(is.tilt ? 'bad' : 'good', `${is.name} ${is.tilt ? 'is in TILT' : 'has left TILT'}`, is.name),
        ...fact(`sentinel.tilt.${is.name}`, is.tilt ? 'yes' : 'no'),
      })),
    ...(able(old) !== able(now)
      ? [
          able(now)
            ? say('good', 'Sentinels can fail over again')
            : say('bad', `too few Sentinels to fail over · ${now.quorum.healthy}/${now.quorum.size}`),
        ]
      : []),
  ];
}

/** Interprets a Sentinel fact for incident tracking. The s_down and o_down facts apply to Redis, not to Sentinel. */
export function sentinelMeaning({ topic, value }: Fact): Meaning {
  if (topic === 'sentinel.master') return { elected: value !== null };
  if (!/^sentinel\.[so]down\./.test(topic)) return {};
  // A master in o_down counts as not accepting writes, even if it still reports the master role.
  const gone = topic.startsWith('sentinel.odown.') && value === 'yes';
  return { of: 'redis', detected: value === 'yes', ...(gone ? { taken: false } : {}) };
}

import type { Fact } from '../../../base/events.ts';
import { list } from '../../../base/format.ts';
import type { Difference } from '../../../stack/differences.ts';
import type { SentinelReport } from '../../../stack/report.ts';
import { createDifference, type DifferenceLevel, fact, pairRowsByName } from '../../kit/changes.ts';
import type { FactMeaning } from '../../system.ts';
import { disagreementOf } from './facts.ts';

/** Lists changes in the Sentinels' view of the master (identity, s_down, o_down) and in their ability to fail over. */
export function sentinelChanges(old: SentinelReport, now: SentinelReport): Difference[] {
  const changeEvent = (level: DifferenceLevel, text: string, subject: string | null = null) =>
    createDifference('sentinel', level, text, subject);
  const changed = pairRowsByName(old.members, now.members).filter(({ is }) => is.reading === 'ok');
  const viewsOf = (report: SentinelReport) =>
    report.members.flatMap((row) =>
      row.reading === 'ok' && row.masterSeen !== null ? [[row.name, row.masterSeen] as const] : [],
    );
  const [disagreement, views] = [disagreementOf(viewsOf(now)), viewsOf(now)];
  const agreed = fact('sentinel.agreement', disagreement);
  const flag = (key: 'sdown' | 'odown', wanted: boolean) =>
    changed.filter(({ was, is }) => is[key] === wanted && was[key] === !wanted && was.masterSeen === is.masterSeen);
  const flags = (['sdown', 'odown'] as const).flatMap((key) => {
    const flagLabel = key === 'sdown' ? 's_down' : 'o_down';
    return [true, false].flatMap((wanted) => {
      const from = flag(key, wanted);
      const master = from[0]?.is.masterSeen;
      if (master == null) return [];
      const names = list(from.map(({ is }) => is.name));
      const event = changeEvent(
        wanted ? 'bad' : 'good',
        `${wanted ? '+' : '−'}${flagLabel} ${master} · ${names}`,
        master,
      );
      const by = from[0]?.is.name ?? null;
      return [{ ...event, ...fact(`sentinel.${key}.${master}`, wanted ? 'yes' : 'no'), by }];
    });
  });
  const canFailOver = (report: SentinelReport) => report.verdict !== 'down';
  return [
    ...flags,
    ...(disagreement !== null && disagreement !== disagreementOf(viewsOf(old))
      ? [{ ...changeEvent('warning', disagreement), ...agreed }]
      : []),
    ...(disagreement === null && views.length > 0 && disagreementOf(viewsOf(old)) !== null
      ? [{ ...changeEvent('good', `Sentinels agree on ${views[0]?.[1]}`), ...agreed }]
      : []),
    ...changed
      .filter(({ was, is }) => was.tilt !== is.tilt && was.tilt !== null)
      .map(({ is }) => ({
        ...changeEvent(is.tilt ? 'bad' : 'good', `${is.name} ${is.tilt ? 'is in TILT' : 'has left TILT'}`, is.name),
        ...fact(`sentinel.tilt.${is.name}`, is.tilt ? 'yes' : 'no'),
      })),
    ...(canFailOver(old) !== canFailOver(now)
      ? [
          canFailOver(now)
            ? changeEvent('good', 'Sentinels can fail over again')
            : changeEvent('bad', `too few Sentinels to fail over · ${now.quorum.healthy}/${now.quorum.size}`),
        ]
      : []),
  ];
}

/** Interprets a Sentinel fact for incident tracking. The s_down and o_down facts apply to Redis, not to Sentinel. */
export function sentinelMeaning({ topic, value }: Fact): FactMeaning {
  if (topic === 'sentinel.master') return { elected: value !== null };
  if (!/^sentinel\.[so]down\./.test(topic)) return {};
  // A master in o_down counts as not accepting writes, even if it still reports the master role.
  const gone = topic.startsWith('sentinel.odown.') && value === 'yes';
  return { of: 'redis', detected: value === 'yes', ...(gone ? { taken: false } : {}) };
}

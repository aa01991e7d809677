import { list, plain } from '../../base/format.ts';
import type { Difference } from '../../stack/differences.ts';
import { fact, pairs, tell } from '../kit/changes.ts';
import type { HaproxyReport } from './rules.ts';

/** Lists changes in the servers to which each backend sends traffic. */
export const haproxyChanges = (old: HaproxyReport, now: HaproxyReport): readonly Difference[] =>
  pairs(old.members, now.members).flatMap(({ was, is }) =>
    is.routes.flatMap(({ name, to }) => {
      const before = was.routes.find((route) => route.name === name)?.to;
      if (before === undefined || before.join() === to.join()) return [];
      const text = to.length === 0 ? `${plain(name)} has nobody to send to` : `${plain(name)} sends to ${list(to)}`;
      const level = to.length === 0 ? 'bad' : before.length === 0 ? 'good' : 'info';
      return [{ ...tell('haproxy', level, text, is.name), ...fact(`haproxy.${is.name}.${name}`, to.join()) }];
    }),
  );

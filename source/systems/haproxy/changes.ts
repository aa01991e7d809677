import { list, sanitizeLine } from '../../base/format.ts';
import type { Difference } from '../../stack/differences.ts';
import { createDifference, fact, pairRowsByName } from '../kit/changes.ts';
import type { HaproxyReport } from './rules.ts';

/** Lists changes in the servers to which each backend sends traffic. */
export const haproxyChanges = (old: HaproxyReport, now: HaproxyReport): readonly Difference[] =>
  pairRowsByName(old.members, now.members).flatMap(({ was, is }) =>
    is.routes.flatMap(({ name, to }) => {
      const before = was.routes.find((route) => route.name === name)?.to;
      if (before === undefined || before.join() === to.join()) return [];
      const code = to.length === 0 ? 'haproxy.no-server' : 'haproxy.routing-changed';
      const change = to.length === 0 ? 'has no available server' : `now routes to ${list(to)}`;
      const text = `backend ${sanitizeLine(name)} ${change}`;
      const level = to.length === 0 ? 'bad' : before.length === 0 ? 'good' : 'info';
      return [{ ...createDifference(code, level, text, is.name), ...fact(`haproxy.${is.name}.${name}`, to.join()) }];
    }),
  );

import { formatList, sanitizeLine } from '../../base/format.ts';
import type { ChangeEvent } from '../../stack/differences.ts';
import { createDifference, eventFactFields, pairRowsByName } from '../kit/changes.ts';
import type { HaproxyReport } from './rules.ts';

/** Lists changes in the servers to which each backend sends traffic. */
export const haproxyChanges = (old: HaproxyReport, now: HaproxyReport): readonly ChangeEvent[] =>
  pairRowsByName(old.members, now.members).flatMap(({ was, is }) =>
    is.routes.flatMap(({ name, to }) => {
      const before = was.routes.find((route) => route.name === name)?.to;
      if (before === undefined || before.join() === to.join()) return [];
      const code = to.length === 0 ? 'haproxy.no-server' : 'haproxy.routing-changed';
      const change = to.length === 0 ? 'has no available server' : `now routes to ${formatList(to)}`;
      const text = `backend ${sanitizeLine(name)} ${change}`;
      const level = to.length === 0 ? 'bad' : before.length === 0 ? 'good' : 'info';
      return [
        {
          ...createDifference(code, level, text, is.name),
          ...eventFactFields(`haproxy.${is.name}.${name}`, to.join()),
        },
      ];
    }),
  );

import { plural } from '../../base/format.ts';
import type { DescribedMember, DescribeTopology } from '../contract/topology.ts';
import { type HaproxyReport, type HaproxyRow, listHaproxyServers, noWriteTargetText } from './rules.ts';

export const describeTopology: DescribeTopology<HaproxyReport> = ({ members }, { snapshot }) => ({
  kind: 'proxy',
  members: members.map(({ name, routes, sessions, queued }) => {
    const facts: string[] = [];
    if (sessions !== null) facts.push(plural(sessions, 'session'));
    if (queued) facts.push(`${queued} queued`);
    const lacksWriteTarget = routes.some(({ wants, to }) => wants === 'writes' && to.length === 0);

    return {
      name,
      facts,
      problem: lacksWriteTarget ? noWriteTargetText : undefined,
      servers: listHaproxyServers(snapshot, name),
      routes: routes.flatMap(describeLinks),
    };
  }),
});

/** Returns a link to each server that currently gets the backend's sessions. */
function describeLinks(route: HaproxyRow['routes'][number]): NonNullable<DescribedMember['routes']> {
  const { wants: role, to: targets } = route;
  const facts = [role ?? route.name];
  // A backend's sessions belong to one link only if it has one server.
  if (targets.length === 1) facts.push(plural(route.sessions, 'session'));

  return targets.map((name) => ({ name, ...(role !== null && { carries: role }), facts }));
}

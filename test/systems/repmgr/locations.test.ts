import { expect, test } from 'vitest';
import { assessSnapshot } from '../../../source/stack/assess.ts';
import { toStatus } from '../../../source/systems/repmgr/repmgr.ts';
import { parseSettings } from '../../../source/systems/repmgr/settings.ts';
import { primary, snapshotOf, standby, stopped } from '../postgres/servers.ts';

const toNode = (location: string, id: number) =>
  ({
    id,
    location,
    upstream: id === 0 ? null : 0,
    type: id === 0 ? 'primary' : 'standby',
    active: true,
    priority: 100,
    conninfo: `host=node${id}`,
    config_file: '',
    is_local: null,
    is_running: true,
    is_paused: false,
    pid: 1,
  }) as const;

// The first location is the primary's.
test.each([
  ['east east east east', 'none', 2, 'ok'],
  ['east east east west', 'none', 2, 'ok'],
  ['east east west west', 'none', 1, 'ok'],
  ['east east west west', 'node1', 0, 'degraded'],
  ['east east west west', 'node2', 1, 'degraded'],
  ['east west west', 'none', 0, 'ok'],
  ['east west', 'none', 0, 'ok'],
])('with the locations %s and %s stopped, the tolerance is %i', (locations, down, canLose, verdict) => {
  const nodes = locations.split(' ').map(toNode);
  const standbys = nodes.slice(1).map((node) => {
    const manager = { name: 'repmgr', ...toStatus(nodes, node, parseSettings('failover=automatic')) };
    const server = standby(`node${node.id}`, 'node0', { manager });
    return server.name === down ? stopped(server) : server;
  });
  const report = assessSnapshot(snapshotOf(primary('node0'), ...standbys));
  expect(report.postgres).toMatchObject({ canLose, verdict });
  const hasNote = report.verdict.reasons.some(({ code }) => code === 'postgres.failover-obstacle');
  expect(hasNote).toBe(locations.startsWith('east west'));
});

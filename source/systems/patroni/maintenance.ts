/** In maintenance mode, Patroni neither starts PostgreSQL nor elects a leader (patroni docs/pause.rst). */

import { formatList, sanitizeLine } from '../../base/format.ts';
import { quoteForShell } from '../../base/shell.ts';
import type { Finding } from '../../model/finding.ts';
import { createReason } from '../../model/member-reasons.ts';
import type { Snapshot } from '../../model/snapshot.ts';
import { type PatroniNode, reportsPrimary } from './leader.ts';

/** Patroni reports `unknown` for a server that it believes to run, but cannot query (patroni/api.py). */
function isLeftStopped({ presence, status, database }: PatroniNode): boolean {
  if (presence !== 'current' || status === null || database.presence === 'current') return false;
  return (
    /stopped|crashed|failed/.test(status.state) || (status.state === 'unknown' && database.presence === 'refusing')
  );
}

/** `members` of the finding are those whose PostgreSQL stays stopped. It is down if the mode keeps writes from resuming. */
export function createMaintenanceReason(nodes: readonly PatroniNode[], snapshot: Snapshot): Finding {
  const fix = adviseResume(nodes, snapshot);
  const stopped = nodes.filter(isLeftStopped);
  const mayLead = (node: PatroniNode): boolean =>
    !stopped.includes(node) &&
    (node.presence !== 'current' || reportsPrimary(node.status) || node.status?.role === 'standby_leader');
  const running = nodes.filter(({ presence }) => presence !== 'gone');
  const isDown = stopped.length > 0 ? !running.some(mayLead) : !nodes.some(mayLead);
  const level = isDown ? 'down' : 'degraded';
  if (stopped.length === 0)
    return createReason('patroni.maintenance', level, null, 'maintenance mode is on: no automatic failover', fix);

  const members = stopped.map(({ name }) => name);
  const text = `maintenance mode is on, so Patroni does not start PostgreSQL on ${formatList(members)}`;
  return { ...createReason('patroni.maintenance', level, null, text, fix), members };
}

function adviseResume(nodes: readonly PatroniNode[], { engine }: Snapshot): string {
  const node = nodes.find(({ presence }) => presence === 'current') ?? nodes[0];
  const source = node?.localSettings?.source;
  const scope = node?.reading.value?.scope;
  const config = source?.startsWith('/') ? ['-c', source] : [];
  const resume = ['patronictl', ...config, 'resume', '--wait', ...(scope ? [scope] : [])];

  const cli = /^(Docker|Podman)/.exec(engine.version ?? '')?.[1]?.toLowerCase();
  const container = node?.containerInfo;
  const canExec = cli !== undefined && container != null && container.host === undefined;
  const words = canExec ? [cli, 'exec', container.name, ...resume] : resume;
  const command = words.map((word) => quoteForShell(sanitizeLine(word))).join(' ');
  return `When the maintenance is over, use the action "Maintenance off", or run${canExec ? '' : ' on a member'}:\n${command}`;
}

import { list } from '../base/format.ts';
import type { System } from '../base/topology.ts';
import { clusterReasons } from '../systems/kit/actions/health.ts';
import { memberTarget } from '../systems/kit/actions/targets.ts';
import { refusal } from '../systems/kit/preview.ts';
import type { Action, Given, Preview, Running, Seen, Target } from '../systems/kit/types.ts';
import { restart } from './container-actions.ts';
import { previewAway, type Taking, takeAway } from './container-away.ts';
import type { Operated } from './operated.ts';

/** Restarts whole containers, as users expect: this covers both Patroni and its PostgreSQL, with any image. */
const taking: Taking = { ...restart, always: true };

const all = (system: System, seen: Seen): readonly Target[] =>
  (seen.report[system]?.members ?? []).map(({ name }) => memberTarget(system, name, seen));

/** Explains why the cluster is not fully healthy, or returns null. A rolling restart needs every member as a spare. */
function notWhole(system: System, seen: Seen): string | null {
  const cluster = seen.report[system] ?? null;
  if (cluster === null) return 'the stack has none';
  const away = cluster.members.filter(({ reading }) => reading !== 'ok').map(({ name }) => name);
  if (away.length > 0) return `${list(away)} ${away.length === 1 ? 'does' : 'do'} not answer: mend that first`;
  const [why] = clusterReasons(system, seen);
  if (why !== undefined) return why;
  const [said] = seen.report.verdict.reasons.filter((reason) => reason.system === system);
  return said?.text ?? null;
}

async function preview({ system, title }: Whose, given: Given): Promise<Preview> {
  const why = notWhole(system, given.seen);
  if (why !== null) return refusal(`${title} is not whole: ${why}`);
  const targets = all(system, given.seen);
  const shown = await previewAway(taking, { ...given, targets });
  // A rolling restart always switches over first; only a single-member cluster gets a downtime warning.
  const anyway = shown.choices.some(({ id }) => id === 'handover') ? 'handover' : 'go';
  return { ...shown, choices: [{ id: anyway, label: 'restart one by one' }] };
}

async function run(system: System, running: Running): Promise<string> {
  const startedAt = performance.now();
  const targets = all(system, running.means.seen() ?? running.seen);
  await takeAway(taking, { ...running, targets });
  const seconds = Math.round((performance.now() - startedAt) / 1_000);
  return `${list(targets.map(({ name }) => name))} restarted one by one in ${seconds} s`;
}

type Whose = Pick<Operated, 'system' | 'title'>;

export const rollingRestart = ({ system, title }: Whose): Action => ({
  id: `${system}.rolling-restart`,
  label: 'Rolling restart',
  does: `Restarts every ${title} container, one by one and awaited; who leads hands over first and is the last.`,
  scope: 'cluster',
  system,
  danger: 'disrupts',
  many: false,
  ask: null,
  unavailable: (_target, seen) => notWhole(system, seen),
  preview: (given) => preview({ system, title }, given),
  run: (running) => run(system, running),
});

import { list } from '../base/format.ts';
import { displayName } from '../base/replicas.ts';
import { withReplicaNames } from '../engine/replicas.ts';
import { containerRow } from '../systems/kit/actions/targets.ts';
import type { Action, Given, Preview, Seen, Target } from '../systems/kit/types.ts';
import { nameOf, onlyWhile } from './container-actions.ts';
import { previewAway, type Taking, takeAway } from './container-away.ts';

/** Imported lazily, because the action table is loaded before the first frame is drawn. */
const composing = () => import('../systems/kit/actions/by-compose.ts');

const composeWords = (service: string): readonly string[] => [
  ...['up', '--detach', '--no-build', '--force-recreate'],
  service,
];

const serviceOf = (target: Target, seen: Seen): string | null => containerRow(target, seen)?.service ?? null;

const recreate: Taking = {
  verb: 'recreate',
  passing: true,
  orderly: true,
  literal: (target, { seen }) => [`docker compose ${composeWords(serviceOf(target, seen) ?? target.name).join(' ')}`],
  async does(target, { means, seen, signal }) {
    const words = composeWords(serviceOf(target, seen) ?? target.name);
    const { byCompose, reachesFurther } = await composing();
    // `--no-deps` makes the next `up` recreate this container, so use it only if other containers would be affected.
    const alone = (await reachesFurther(means, words, nameOf(target))) ? ['--no-deps'] : [];
    await byCompose(means, [...words, ...alone], { what: `recreating ${target.name}`, signal });
  },
  done: 'recreated',
  begins: 'is recreated',
};

/** Returns the name of the engine's CLI; both take the same arguments. */
const program = ({ snapshot }: Seen): string => (snapshot.engine.version?.startsWith('Podman') ? 'podman' : 'docker');

const remove: Taking = {
  verb: 'remove',
  passing: false,
  orderly: true,
  literal: (target, { seen }) => [
    ...(runs(target, seen) ? [`POST /containers/${nameOf(target)}/stop`] : []),
    `${program(seen)} rm ${nameOf(target)}`,
  ],
  async does(target, { means, seen, signal }) {
    if (runs(target, means.seen() ?? seen)) await means.engine.control.stop(nameOf(target));
    await (await composing()).byCli(means, ['rm', nameOf(target)], { what: `removing ${target.name}`, signal });
  },
  done: 'removed',
};

const runs = (target: Target, seen: Seen): boolean =>
  ['running', 'restarting'].includes(containerRow(target, seen)?.state ?? 'missing');

async function previewGone(taking: Taking, given: Given): Promise<Preview> {
  const [{ dataInside, tellingLoss, withWarning }, preview, all] = await Promise.all([
    import('./data-inside.ts'),
    previewAway(taking, given),
    given.means.containers(),
  ]);
  const names = given.targets.map(nameOf);
  // Compose cannot recreate one replica: `up --force-recreate` takes a service.
  const services = taking === recreate ? given.targets.map((target) => serviceOf(target, given.seen)) : [];
  const siblings = given.seen.report.containers.filter(
    ({ name, service, replica }) => replica !== undefined && services.includes(service) && !names.includes(name),
  );
  const affected = [...names, ...siblings.map(({ name }) => name)];
  const containers = withReplicaNames(all).filter(({ container }) => affected.includes(container.name));
  const warning = `${list(siblings.map(displayName))} will be recreated at the same time: Compose recreates all replicas of a service.`;
  const whole = siblings.length === 0 ? preview : withWarning(preview, warning);
  return tellingLoss(whole, dataInside(containers, { inherits: taking === recreate }));
}

async function previewRemove(given: Given): Promise<Preview> {
  const preview = await previewGone(remove, given);
  const kept = 'The container and what was written in it are gone; its volumes stay, and recreating it brings it back.';
  return { ...preview, effects: [...preview.effects, kept] };
}

export const recreateActions: readonly Action[] = [
  {
    id: 'container.recreate',
    label: 'Recreate',
    does: 'Makes the container anew by the compose file, on the volumes that it has, and waits until it is healthy.',
    scope: 'container',
    system: null,
    danger: 'disrupts',
    many: true,
    ask: null,
    unavailable: (target, seen) => (serviceOf(target, seen) === null ? 'no Compose service made it' : null),
    preview: (given) => previewGone(recreate, given),
    run: (running) => takeAway(recreate, running),
  },
  {
    id: 'container.remove',
    label: 'Remove',
    does: 'Stops and removes the container; its volumes stay.',
    scope: 'container',
    system: null,
    danger: 'destroys',
    many: true,
    ask: null,
    unavailable: onlyWhile(['running', 'restarting', 'exited', 'created', 'dead']),
    preview: previewRemove,
    run: (running) => takeAway(remove, running),
  },
];

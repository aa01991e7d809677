/**
 * Predicts which containers `docker compose watch` can restart or replace when the user saves a file (docker/compose,
 * pkg/compose/watch.go, 2.26 to 5.5). Pure.
 *
 * Compose loads the named services and all that they depend on, but no dependents, and follows the rules of all of them.
 * A rebuild is an `up` of all that it has loaded. A restart includes the loaded services that have `restart: true`.
 */
import type { ServiceFacts } from '../changes/compose/types.ts';
import type { LaterChange } from '../guard/later-loss.ts';

/**
 * Why a save affects a service. `rule`: it has a rebuild or restart rule. `image`: a watched service builds its image.
 * `pull`: a rebuild may pull another image for its tag. `restart`: it restarts with a service that it depends on.
 * `side-effect`: another service's rebuild replaces it.
 */
export type Cause = 'rule' | 'image' | 'pull' | 'restart' | 'side-effect';
export type Reach = LaterChange & { readonly service: ServiceFacts; readonly cause: Cause };

export type WatchBehaviour = {
  /** Lists the actions of the service's `develop.watch` rules, such as `sync` or `rebuild`. */
  listActions(service: ServiceFacts): readonly string[];
  /** Whether any rebuild may replace this service, although its files have not changed. */
  mayBeReplaced(service: ServiceFacts): boolean;
  /** Whether the files hold an edit, also of one of its networks, that would stop its container. */
  isEdited(service: ServiceFacts): boolean;
  /** This version of Compose replaces the dependents of whatever it replaces. */
  readonly replacesDependents: boolean;
};

const restartActions = ['restart', 'sync+restart'];
/** Any other policy pulls again at a rebuild (pkg/compose/pull.go), which replaces the container if the tag has moved. */
const policiesKeepingImage = ['missing', 'if_not_present', 'never', 'build'];

/** A digest cannot move. */
const pullsAgain = ({ image }: ServiceFacts): boolean =>
  !policiesKeepingImage.includes(image.pullPolicy) && !image.name.includes('@');

/** Lists those of the `loaded` services that a save can restart or replace, each with its cause. */
export function listReached(loaded: readonly ServiceFacts[], behaviour: WatchBehaviour): readonly Reach[] {
  const { listActions, mayBeReplaced, isEdited, replacesDependents } = behaviour;
  const rebuilt = loaded.filter((service) => listActions(service).includes('rebuild'));
  const restarted = loaded.filter((service) => listActions(service).some((action) => restartActions.includes(action)));
  // Services that are only synced count too: paws-top builds them when it applies the edits made before the watch.
  const built = loaded.filter((service) => service.image.isBuilt && listActions(service).length > 0);
  const sharesImage = (service: ServiceFacts): boolean =>
    built.some((other) => other !== service && other.image.name === service.image.name);
  const mayBeOutdated = (service: ServiceFacts): boolean =>
    isEdited(service) || mayBeReplaced(service) || sharesImage(service) || pullsAgain(service);
  const outdated = rebuilt.length === 0 ? [] : loaded.filter(mayBeOutdated);

  // Both loops also visit the services that they add.
  const replaced = new Set([...rebuilt, ...outdated]);
  for (const { name } of replaced) {
    const isReplacedWith = ({ attachedTo, dependsOn }: ServiceFacts): boolean =>
      attachedTo.includes(name) || (replacesDependents && dependsOn.some(({ service }) => service === name));
    for (const follower of loaded.filter(isReplacedWith)) replaced.add(follower);
  }
  const reached = new Set([...replaced, ...restarted]);
  for (const { name } of reached) {
    const restartsWith = ({ dependsOn }: ServiceFacts): boolean =>
      dependsOn.some(({ service, restarts }) => restarts && service === name);
    for (const follower of loaded.filter(restartsWith)) reached.add(follower);
  }

  function findCause(service: ServiceFacts): Cause {
    if (rebuilt.includes(service) || restarted.includes(service)) return 'rule';
    if (!replaced.has(service)) return 'restart';
    if (!outdated.includes(service)) return 'side-effect';
    if (sharesImage(service)) return 'image';
    return pullsAgain(service) ? 'pull' : 'side-effect';
  }

  return [...reached].map((service) => {
    const cause = findCause(service);
    return {
      service,
      cause,
      disruption: replaced.has(service) ? 'recreate' : 'restart',
      followsEdit: cause !== 'side-effect',
    };
  });
}

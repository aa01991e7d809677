/** Plans a snapshot that is whole, and says what it holds and leaves out. */
import { statSync } from 'node:fs';
import { fallbackOnStackError, StackError } from '../../base/errors.ts';
import { formatFullList, sanitizeLine } from '../../base/format.ts';
import { dataRulesBySystem } from '../../guard/rules.ts';
import { findSystem } from '../../guard/start-order.ts';
import { findRemoteName } from '../../platform/platform.ts';
import type { ActionDependencies } from '../../systems/contract/actions/types.ts';
import { findRules, isRunning, type LiveContainer } from './halt.ts';
import { planCopy, type SavePlan } from './save.ts';
import { nameSetting } from './settings.ts';
import { planStop, type StopPlan } from './stop.ts';
import { findGaps, nameServerData, type Omission, type Survey } from './survey.ts';

/** A server starts from a copy of its running files as it would after a crash. If that discards data, a save must stop it. */
async function findStopReason(containers: readonly LiveContainer[]): Promise<string | undefined> {
  const reasons = containers.map(async (container) => {
    const { name, access } = container;
    const unknown = 'may discard data, and it cannot be asked';
    const loss =
      access && (await findRules(container)?.describeCrashLoss?.(access).catch(fallbackOnStackError(unknown)));
    return loss ? `a crash of ${name} ${loss}` : undefined;
  });
  return (await Promise.all(reasons)).find((found) => found !== undefined);
}

/** Lists the servers that have data only in memory, and that cannot be asked to save it. */
function listUnreachable(containers: readonly LiveContainer[]): readonly Omission[] {
  const unreachable = containers.filter((container) => {
    const { details, access, writes } = container;
    const system = access?.member.system ?? findSystem(details);
    const keepsMemory = system !== undefined && dataRulesBySystem.get(system)?.saveMemory !== undefined;
    return writes && keepsMemory && (details.container.state === 'paused' || (isRunning(container) && !access));
  });
  return unreachable.map(({ name, details }) => {
    const isPaused = details.container.state === 'paused';
    return {
      name: nameServerData(name),
      why: `partly in its memory, and ${name} ${isPaused ? 'is paused' : 'cannot be reached'}`,
      remedy: `${isPaused ? 'unpause' : 'stop'} it, or list it under ${nameSetting('exclude')}`,
    };
  });
}

/** A misspelt entry would otherwise pass for saved. */
function listMissing({ platform }: ActionDependencies, { sources }: Survey): readonly Omission[] {
  if (findRemoteName(platform) !== null) return [];
  // `stat` throws for a path that only root may see, which the copy can.
  const isMissing = (path: string): boolean => {
    try {
      return statSync(path, { throwIfNoEntry: false }) === undefined;
    } catch {
      return false;
    }
  };
  const remedy = `create it, or correct ${nameSetting('include')}, which takes no patterns`;
  const missing = sources.filter((source) => 'only' in source && isMissing(source.name));
  return missing.map(({ name }) => ({ name, why: 'no such file or folder', remedy }));
}

const refuse = (why: string): never => {
  throw new StackError('precondition.action-refused', `cannot save a snapshot: ${why}`);
};

/** Plans a snapshot that is whole. Changes nothing. @throws StackError if there can be none */
export async function planSave(dependencies: ActionDependencies, survey: Survey): Promise<SavePlan> {
  const plan = planCopy(survey);
  const gaps = findGaps([...survey.omitted, ...listUnreachable(plan.containers), ...listMissing(dependencies, survey)]);
  if (gaps !== null) refuse(gaps);
  if (survey.sources.length === 0)
    refuse(['the project has no volume to save.', ...describeOmitted(survey.omitted)].join(' ').replace(/\.$/, ''));

  const reason = await findStopReason(plan.containers);
  if (reason === undefined) return plan;
  // A server that saves nothing would lose its data, and its memory can be copied while it runs.
  const stoppable = plan.containers.filter(({ memory }) => memory === undefined);
  const stop = planStop(stoppable, dependencies.stackState(), () => false);
  if (stop.obstacle !== null) refuse(`${reason}, so the project must stop, but ${stop.obstacle}`);
  return { ...plan, stop: { ...stop, reason } };
}

export const listNames = (items: readonly { readonly name: string }[]): string =>
  formatFullList(items.map(({ name }) => name));

/** Returns the sentence about these items; none if there are none. */
export const say = (items: readonly { readonly name: string }[], sentence: (list: string) => string): string[] =>
  items.length === 0 ? [] : [sanitizeLine(sentence(listNames(items)))];

const describeOmitted = (omitted: readonly Omission[]): readonly string[] =>
  [...Map.groupBy(omitted, ({ why }) => why)].flatMap(([why, same]) =>
    say(same, (list) => `Leaves out ${list} (${why}).`),
  );

/** Says what a stop does besides, and what keeps running. */
export function describeStop({ containers, own, omitted }: SavePlan, { stopped }: StopPlan): readonly string[] {
  // The guard names the loss of a server's data.
  const emptied = omitted.filter(
    (omission) => isEmptiedBy(stopped, omission) && omission.name !== nameServerData(omission.service ?? ''),
  );
  const spared = containers.filter((container) => !stopped.includes(container));
  return [
    ...say(emptied, (list) => `The stop empties ${list} (in memory).`),
    ...say(spared, (list) => `Leaves ${list} running.`),
    ...say(own, (list) => `Leaves ${list} running, because paws-top runs there.`),
  ];
}

export const isEmptiedBy = (stopped: readonly LiveContainer[], { isInMemory, service }: Omission): boolean =>
  isInMemory === true && stopped.some(({ name }) => name === service);

export function describeSave(plan: SavePlan): readonly string[] {
  const { sources, containers, stop, omitted } = plan;
  const effects = say(sources, (list) => `Saves ${list}.`);
  if (stop !== null) {
    const sentence = (list: string): string =>
      `Stops ${list} for the copy, and starts them again, because ${stop.reason}.`;
    effects.push(...say(stop.stopped, sentence), ...describeStop(plan, stop));
  } else if (containers.some(({ writes }) => writes))
    effects.push('If the files change meanwhile, pauses their services to copy the rest.');
  return [...effects, ...describeOmitted(omitted)];
}

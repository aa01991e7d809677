/** What a key asks for. */
import type { ProjectRequest } from '../../changes/compose/types.ts';
import type { Request, ServicesRequest } from '../../changes/request.ts';
import { containerRowOfTarget } from '../../systems/contract/actions/targets.ts';
import type { ActionContext } from '../../systems/contract/actions/types.ts';

/** `label` names the change on the confirming choice, unless its plans do, and completes "There is nothing to …". */
export type Asked = { readonly request: Request; readonly label?: string };

export type ChosenOptions = Pick<
  ProjectRequest,
  'runsJobs' | 'removesOrphans' | 'skipsCache' | 'pull' | 'renewsVolumes' | 'leader'
>;

/** A dialog's input holds the options that the user has chosen so far, as JSON. */
export const parseChosenOptions = (input: string): ChosenOptions => JSON.parse(input || '{}');

/** Asks for the services of the targets, or for the project if that is the target. */
export function askForServices(
  { targets, input, stackState }: ActionContext,
  options: ServicesRequest['options'],
  label: string,
): Asked {
  const names = targets.map((target) => containerRowOfTarget(target, stackState)?.service ?? target.name);
  const services = targets[0]?.container === null ? null : [...new Set(names)];
  return {
    request: { kind: 'services', services, options: { ...options, ...parseChosenOptions(input) }, awaits: 'started' },
    label,
  };
}

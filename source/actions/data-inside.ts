import { list } from '../base/format.ts';
import { withReplicaNames } from '../engine/replicas.ts';
import type { ContainerDetails } from '../engine/types.ts';
import { recognise } from '../systems/find/recognise.ts';
import { isDataInside } from '../systems/kit/data-inside.ts';
import { leaveIt } from '../systems/kit/preview.ts';
import type { Preview } from '../systems/kit/types.ts';
import { systemCalled } from '../systems/systems.ts';

/** Returns the services that keep their data in the container instead of a volume, and lose it on removal. */
export const dataInside = (
  containers: readonly ContainerDetails[],
  { inherits = false }: { readonly inherits?: boolean } = {},
): readonly string[] =>
  withReplicaNames(containers)
    .filter((details) => hasData(details) && isDataInside(details, inherits))
    .map(({ container }) => container.replica ?? container.service ?? container.name)
    .toSorted();

/** Whether the container runs a system that accepts and stores writes itself. */
const hasData = (details: ContainerDetails): boolean =>
  systemCalled(recognise(details) ?? '')?.writes?.ledger !== undefined;

/** Adds a data loss warning for the `lost` services, which makes cancelling the default choice. */
export function tellingLoss(preview: Preview, lost: readonly string[]): Preview {
  if (lost.length === 0) return preview;
  const [has, its] = lost.length === 1 ? ['has', 'its'] : ['have', 'their'];
  return withWarning(preview, `${list(lost)} ${has} no volume for ${its} data, which is gone then.`);
}

/** Adds an effect that the user may not expect, and makes cancelling the default choice. */
export const withWarning = (preview: Preview, warning: string): Preview => ({
  ...preview,
  effects: [...preview.effects, warning],
  choices: [leaveIt, ...preview.choices.filter(({ id }) => id !== leaveIt.id)],
});

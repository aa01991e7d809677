import { formatList } from '../base/format.ts';
import type { ContainerDetails } from '../platform/container.ts';
import { assignReplicaNames } from '../platform/replicas.ts';
import { recogniseContainerRole } from '../systems/find/recognise.ts';
import { storesDataInContainer } from '../systems/kit/container-data.ts';
import { cancelChoice } from '../systems/kit/preview.ts';
import type { ActionPreview } from '../systems/kit/types.ts';
import { systemByName } from '../systems/systems.ts';

/** Returns the services that keep their data in the container instead of a volume, and lose it on removal. */
export const servicesWithoutDataVolume = (
  containers: readonly ContainerDetails[],
  { keepsAnonymousVolumes = false }: { readonly keepsAnonymousVolumes?: boolean } = {},
): readonly string[] =>
  assignReplicaNames(containers)
    .filter((details) => hasData(details) && storesDataInContainer(details, keepsAnonymousVolumes))
    .map(({ container }) => container.replica ?? container.service ?? container.name)
    .toSorted();

/** Whether the container runs a system that accepts and stores writes itself. */
const hasData = (details: ContainerDetails): boolean =>
  systemByName(recogniseContainerRole(details) ?? '')?.writes?.ledger !== undefined;

/** Warns that the `lost` services will lose their data, and makes cancelling the default choice. */
export function addDataLossWarning(preview: ActionPreview, lost: readonly string[]): ActionPreview {
  if (lost.length === 0) return preview;
  const [has, its] = lost.length === 1 ? ['has', 'its'] : ['have', 'their'];
  return addPreviewWarning(preview, `${formatList(lost)} ${has} no volume for ${its} data, so the data will be lost.`);
}

/** Adds an effect that the user may not expect, and makes cancelling the default choice. */
export const addPreviewWarning = (preview: ActionPreview, warning: string): ActionPreview => ({
  ...preview,
  effects: [...preview.effects, warning],
  choices: [cancelChoice, ...preview.choices.filter(({ id }) => id !== cancelChoice.id)],
});

import { systemLabel } from '../../base/topology.ts';

/** The label with the context hash on images built by `paws-top up`. Containers inherit their image's labels. */
export const buildContextHashLabel = 'paws-top.context';

/** Whether a container belongs to the shipped stack. Checks both labels, since other stacks may use either one. */
export const isShippedStackContainer = (labels: Readonly<Record<string, string>>): boolean =>
  labels[systemLabel] !== undefined && labels[buildContextHashLabel] !== undefined;

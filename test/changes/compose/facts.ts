import type { ContainerState } from '../../../source/base/topology.ts';
import type { ProjectFacts, ServiceFacts } from '../../../source/changes/compose/types.ts';

/** `states` has an entry for each container: its state, or the status with which it has exited. */
export const serviceWith = (
  name: string,
  states: readonly (ContainerState | number)[],
  more: Partial<ServiceFacts> = {},
): ServiceFacts => ({
  name,
  input: 0,
  files: ['/shop/compose.yaml'],
  droppedFiles: [],
  profiles: [],
  dependsOn: [],
  attachedTo: [],
  image: { name, exists: true, isBuilt: false, pullPolicy: 'missing' },
  containers: states.map((state, index) => ({
    name: `shop-${name}-${index + 1}`,
    number: index + 1,
    state: typeof state === 'number' ? 'exited' : state,
    exitCode: typeof state === 'number' ? state : null,
  })),
  containerName: null,
  scale: states.length || 1,
  editedScale: null,
  declaredScale: 1,
  isJob: false,
  isNew: false,
  isProvider: false,
  usesModels: false,
  syncsFiles: false,
  differences: [],
  keptVariables: [],
  lostVariables: [],
  missingVariables: [],
  blankVariables: { container: [], build: [] },
  abandonedVolumes: [],
  ...more,
});

export const projectWith = (services: readonly ServiceFacts[], profiles: readonly string[] = []): ProjectFacts => ({
  name: 'shop',
  profiles,
  services,
  orphans: [],
  profilesByHand: [],
  droppedProfiles: [],
  notices: [],
  warnings: [],
  replacesDependents: false,
  namesReplacements: false,
});

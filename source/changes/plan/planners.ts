import type { Observation } from '../observe/observation.ts';
import { planContainers, planReplace } from './containers.ts';
import type { Plan, Saves } from './plan.ts';
import { planPreparation, planProfile, planSequel } from './profile.ts';
import { planResume } from './resume.ts';
import { planRevert } from './revert.ts';
import { planServices } from './services.ts';
import { planSnapshot } from './snapshot.ts';
import { planTakeDown } from './take-down.ts';

/** Plans the request of an observation. Several plans are alternatives, and the first is the safest. Pure. */
export function planChange(observed: Observation, saves: Saves): readonly [Plan, ...Plan[]] {
  switch (observed.kind) {
    case 'services':
      return [planServices(observed, saves)];
    case 'unprepared':
      return [planPreparation(observed)];
    case 'profile':
      return [planProfile(observed, saves)];
    case 'profile-sequel':
      return [planSequel(observed, saves)];
    case 'revert':
      return [planRevert(observed)];
    case 'containers':
      return planContainers(observed, saves);
    case 'replace':
      return planReplace(observed, saves);
    case 'resume':
      return [planResume(observed, saves)];
    case 'down':
      return [planTakeDown(observed, saves)];
    case 'snapshot':
      return [planSnapshot(observed)];
  }
}

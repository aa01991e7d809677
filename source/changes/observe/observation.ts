/** All reads that a plan depends on are in this folder. They change nothing. Unlike a printed plan, the result holds secrets. */
import type { Request } from '../request.ts';
import type { Session } from '../session.ts';
import { observeServices, type ServicesObservation } from './compose.ts';
import {
  type ContainersObservation,
  observeContainers,
  observeReplace,
  observeResume,
  type ReplaceObservation,
  type ResumeObservation,
} from './containers.ts';
import {
  observeProfile,
  observeRevert,
  observeSequel,
  type ProfileObservation,
  type RevertObservation,
  type SequelObservation,
  type UnpreparedObservation,
} from './profile.ts';
import type { SnapshotObservation } from './snapshot.ts';
import { type DownObservation, observeDown } from './take-down.ts';

export type Observation =
  | ServicesObservation
  | UnpreparedObservation
  | ProfileObservation
  | SequelObservation
  | RevertObservation
  | ContainersObservation
  | ReplaceObservation
  | ResumeObservation
  | DownObservation
  | SnapshotObservation;

/** Of a `previous` observation of the same kind, the parts that still hold are kept. @throws StackError */
export async function observe(
  session: Session,
  request: Request,
  previous: Observation | undefined,
  signal: AbortSignal,
): Promise<Observation> {
  const earlier = <Kind extends Observation['kind']>(kind: Kind) =>
    previous?.kind === kind ? (previous as Extract<Observation, { kind: Kind }>) : undefined;
  switch (request.kind) {
    case 'services':
      return observeServices(session, request, earlier('services'));
    case 'profile':
      return observeProfile(session, request, earlier('profile'), signal);
    case 'profile-sequel':
      return observeSequel(session, request, signal);
    case 'revert':
      return observeRevert(session, request);
    case 'containers':
      return observeContainers(session, request, earlier('containers'));
    case 'replace':
      return observeReplace(session, request, earlier('replace'));
    case 'resume':
      return observeResume(session, request);
    case 'down':
      return observeDown(session, request);
    case 'snapshot':
      return (await import('./snapshot.ts')).observeSnapshot(session, request, earlier('snapshot'), signal);
  }
}

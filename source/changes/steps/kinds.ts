/** The kinds of step. Only their runners stop or remove a project's containers, or write to its volumes. */

import type { Line } from '../progress.ts';
import { type AttemptStep, attempt } from './attempt.ts';
import { type AwaitStep, awaiting } from './await.ts';
import { type CommandStep, command } from './command.ts';
import { type ComposeStep, type CreateStep, compose, create, type ImagesStep, images } from './compose.ts';
import { type ControlStep, control } from './control.ts';
import {
  type ChoosePortsStep,
  choosePorts,
  type PrepareStep,
  type PruneImagesStep,
  prepare,
  pruneImages,
  type StopIncludedStep,
  stopIncluded,
} from './included.ts';
import {
  type ForgetStep,
  forget,
  type MoveLeadersStep,
  moveLeaders,
  type SwitchoverStep,
  switchover,
} from './leaders.ts';
import { type HealStep, heal, type RememberStep, remember } from './records.ts';
import { type RemoveStep, remove } from './remove.ts';
import { replan } from './replan.ts';
import { type SaveDataStep, type SaveFirstStep, saveData, saveFirst } from './save-data.ts';
import {
  type DeleteSnapshotsStep,
  deleteSnapshots,
  type RestoreSnapshotStep,
  restoreSnapshot,
  type SaveSnapshotStep,
  saveSnapshot,
} from './snapshot.ts';
import { type StartStep, start } from './start.ts';
import type { Child, ReplanStep, StepKind } from './step.ts';
import { type TakeDownStep, takeDown } from './take-down.ts';

export type Step =
  | AttemptStep
  | AwaitStep
  | ChoosePortsStep
  | CommandStep
  | ComposeStep
  | ControlStep
  | CreateStep
  | DeleteSnapshotsStep
  | ForgetStep
  | HealStep
  | ImagesStep
  | MoveLeadersStep
  | PrepareStep
  | PruneImagesStep
  | RememberStep
  | RemoveStep
  | ReplanStep
  | RestoreSnapshotStep
  | SaveDataStep
  | SaveFirstStep
  | SaveSnapshotStep
  | StartStep
  | StopIncludedStep
  | SwitchoverStep
  | TakeDownStep;

const kinds: { readonly [Kind in Step['kind']]: StepKind<Extract<Step, { kind: Kind }>> } = {
  attempt,
  await: awaiting,
  'choose-ports': choosePorts,
  command,
  compose,
  control,
  create,
  'delete-snapshots': deleteSnapshots,
  forget,
  heal,
  images,
  'move-leaders': moveLeaders,
  prepare,
  'prune-images': pruneImages,
  remember,
  remove,
  replan,
  'restore-snapshot': restoreSnapshot,
  'save-data': saveData,
  'save-first': saveFirst,
  'save-snapshot': saveSnapshot,
  start,
  'stop-included': stopIncluded,
  switchover,
  'take-down': takeDown,
};

export const kindOf = (step: Step): StepKind<Step> => kinds[step.kind] as StepKind<Step>;

/** The planners make children from `Step` alone. */
export const asSteps = (children: readonly Child[] = []): readonly Step[] => children as readonly Step[];

/** Lists the steps with their children, in the order in which they begin. */
export const flatten = (steps: readonly Step[]): readonly Step[] =>
  steps.flatMap((step) => [step, ...flatten(asSteps(kindOf(step).children?.(step)))]);

export const listLines = (steps: readonly Step[]): readonly Line[] =>
  flatten(steps).flatMap((step) => kindOf(step).describe(step));

export const listCommands = (steps: readonly Step[]): readonly string[] =>
  listLines(steps).flatMap(({ commands }) => commands);

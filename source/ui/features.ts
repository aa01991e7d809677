import type { KeyIntent, KeyScope } from '../keys/types.ts';
import { actionsFeature } from './actions/feature.ts';
import { connectionsFeature } from './connections/feature.ts';
import { passwordFeature } from './connections/password-feature.ts';
import { detailFeature } from './detail/feature.ts';
import { doctorFeature } from './doctor/feature.ts';
import { drillsFeature } from './drills/feature.ts';
import type { Feature, KeyHandler } from './feature.ts';
import { findingsFeature } from './findings/feature.ts';
import { historyFeature } from './history/feature.ts';
import type { Layer, UiState } from './layers.ts';
import { logsFeature } from './logs/feature.ts';
import { overviewFeature } from './overview/feature.ts';
import { overviewLogFeature } from './overview/log-feature.ts';
import { paletteFeature } from './palette/feature.ts';
import { sessionsFeature } from './sessions/feature.ts';
import { suspendFeature } from './terminal/suspend-feature.ts';
import { traceFeature } from './trace/feature.ts';

/** All features, in dispatch order. `historyFeature` is early so that it can block live-only keys while viewing history. */
export const features: readonly Feature[] = [
  drillsFeature,
  historyFeature,
  overviewFeature,
  overviewLogFeature,
  detailFeature,
  traceFeature,
  doctorFeature,
  findingsFeature,
  sessionsFeature,
  logsFeature,
  actionsFeature,
  connectionsFeature,
  passwordFeature,
  paletteFeature,
  suspendFeature,
];

const handlersByIntent: ReadonlyMap<string, KeyHandler<KeyIntent>> = new Map(
  features.flatMap(({ keys = {} }) => Object.entries(keys) as [string, KeyHandler<KeyIntent>][]),
);

/** Returns the handler that a feature registered for an intent, or undefined if the main reducer handles it. */
export const keyHandlerOf = ({ ui }: KeyIntent): KeyHandler<KeyIntent> | undefined => handlersByIntent.get(ui);

type Scopes = (layer: Layer, state: UiState) => readonly KeyScope[];
const scopesByLayerKind: ReadonlyMap<string, Scopes> = new Map(
  features.flatMap(({ scopes = {} }) => Object.entries(scopes) as [string, Scopes][]),
);

/** Returns the active key scopes of a layer, innermost first, or undefined for the default list keys. */
export const keyScopesOfLayer = (layer: Layer, state: UiState): readonly KeyScope[] | undefined =>
  scopesByLayerKind.get(layer.kind)?.(layer, state);

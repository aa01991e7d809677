import type { Intent, KeyScope } from '../keys/types.ts';
import { actionsFeature } from './actions/feature.ts';
import { connectionsFeature } from './connections/feature.ts';
import { doctorFeature } from './doctor/feature.ts';
import { drillsFeature } from './drills/feature.ts';
import type { Feature, KeyHandler } from './feature.ts';
import type { Layer, UiState } from './layers.ts';
import { logsFeature } from './logs/feature.ts';
import { overviewFeature } from './overview/feature.ts';
import { paletteFeature } from './palette/feature.ts';
import { pastFeature } from './past/feature.ts';
import { sessionsFeature } from './sessions/feature.ts';

/** All features, in dispatch order. `pastFeature` is early so that it can block live-only keys while viewing history. */
export const features: readonly Feature[] = [
  drillsFeature,
  pastFeature,
  overviewFeature,
  doctorFeature,
  sessionsFeature,
  logsFeature,
  actionsFeature,
  connectionsFeature,
  paletteFeature,
];

const keys: ReadonlyMap<string, KeyHandler<Intent>> = new Map(
  features.flatMap(({ keys: own = {} }) => Object.entries(own) as [string, KeyHandler<Intent>][]),
);

/** Returns the feature's handler for an intent, or undefined if the screen itself handles it. */
export const keyHandlerOf = ({ ui }: Intent): KeyHandler<Intent> | undefined => keys.get(ui);

type Scopes = (layer: Layer, state: UiState) => readonly KeyScope[];
const scopes: ReadonlyMap<string, Scopes> = new Map(
  features.flatMap(({ scopes: own = {} }) => Object.entries(own) as [string, Scopes][]),
);

/** Returns the active key scopes of a layer, innermost first, or undefined for the default list keys. */
export const scopesIn = (layer: Layer, state: UiState): readonly KeyScope[] | undefined =>
  scopes.get(layer.kind)?.(layer, state);

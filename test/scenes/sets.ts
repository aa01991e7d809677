import type { SceneSet } from './scene-set.ts';
import { cluster } from './sets/cluster.ts';
import { gitea } from './sets/gitea.ts';
import { included } from './sets/included.ts';
import { kubernetes } from './sets/platforms.ts';
import { single } from './sets/single.ts';
import { images, tutorial } from './sets/tutorial.ts';

export const sets: Readonly<Record<string, SceneSet>> = {
  images,
  tutorial,
  cluster,
  single,
  included,
  gitea,
  kubernetes,
};

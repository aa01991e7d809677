import { defineRiskyFix } from './risky-fix.ts';

/** A new container gets none of the old anonymous volumes, so `holdOnlyPackages` is about all of them. */
type StaleVolume = {
  readonly path: string;
  readonly holdOnlyPackages: boolean;
  readonly upCommand: string;
  readonly recreateCommand: string;
};

export const containersRiskyFixes = {
  renewVolumes: defineRiskyFix<StaleVolume>({
    precondition: ({ holdOnlyPackages }) => holdOnlyPackages,
    advice: () => 'Fill a new volume from the image.',
    cost: 'packages that were installed only in the container are lost',
    command: ({ recreateCommand }) => recreateCommand,
    otherwise: ({ path, upCommand }) => `Mount a new named volume at ${path}, then run: ${upCommand}`,
  }),
};

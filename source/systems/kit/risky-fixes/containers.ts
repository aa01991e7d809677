import { defineRiskyFix } from './risky-fix.ts';

/** Compose renews all anonymous volumes of a service together, so `holdOnlyPackages` is about all of them. */
type StaleVolume = { readonly path: string; readonly holdOnlyPackages: boolean; readonly upCommand: string };

export const containersRiskyFixes = {
  renewVolumes: defineRiskyFix<StaleVolume>({
    precondition: ({ holdOnlyPackages }) => holdOnlyPackages,
    advice: () => 'Fill a new volume from the image.',
    cost: 'packages that were installed only in the container are lost',
    command: ({ upCommand }) => `${upCommand} --renew-anon-volumes`,
    otherwise: ({ path, upCommand }) => `Mount a new named volume at ${path}, then run: ${upCommand}`,
  }),
};

/**
 * The kinds of trial. Plans, `--only`, reports and the screen read this table. A new kind needs an entry here, and its
 * effect: a fault in rehearsal/relay/relay.ts, or a planner in rehearsal/plan.ts.
 */

type TrialKindTraits = {
  /** A `cut` and a `race` happen at one statement. A `fault` affects all connections to a server. */
  readonly family: 'cut' | 'fault' | 'race';
  /** The heading of its column. */
  readonly title: string;
  /** Ends a sentence such as "The application exits …". `place` is the statement or the system. */
  describe(place: string): string;
  /** What any application needs in order to recover. */
  readonly fix?: string;
};

const traitsByKind = {
  'cut-before': { family: 'cut', title: 'cut before', describe: (place) => `if the connection is cut before ${place}` },
  'answer-lost': { family: 'cut', title: 'answer lost', describe: (place) => `if the answer to ${place} is lost` },
  race: {
    family: 'race',
    title: 'race',
    describe: (place) => `if a second request overtakes the first before ${place}`,
  },
  outage: { family: 'fault', title: 'outage', describe: (place) => `after an outage of ${place}` },
  demotion: {
    family: 'fault',
    title: 'demotion',
    describe: (place) => `after a demotion of ${place}`,
    fix: 'Replace a connection when the server answers that it is read-only: SQLSTATE 25006 or 0A000 in PostgreSQL, READONLY in Redis.',
  },
  blackhole: {
    family: 'fault',
    title: 'black hole',
    describe: (place) => `if the open connections to ${place} go silent`,
    fix: 'Give each statement a timeout in the client, and then close its connection. The relay cannot test TCP timeouts.',
  },
} as const satisfies Record<string, TrialKindTraits>;

export type TrialKind = keyof typeof traitsByKind;
export const trialKinds: Readonly<Record<TrialKind, TrialKindTraits>> = traitsByKind;

type KindOf<Family> = {
  [Kind in TrialKind]: (typeof traitsByKind)[Kind]['family'] extends Family ? Kind : never;
}[TrialKind];

export function listTrialKinds<Family extends TrialKindTraits['family']>(family: Family): readonly KindOf<Family>[] {
  const kinds = Object.keys(trialKinds) as TrialKind[];
  return kinds.filter((kind): kind is KindOf<Family> => trialKinds[kind].family === family);
}

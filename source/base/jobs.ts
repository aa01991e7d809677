/** When a finished job runs again: whenever Compose would run it, or only when the user chooses it. The first is the default. */
export const jobAnswers = ['always', 'manual'] as const;
export type JobAnswer = (typeof jobAnswers)[number];
/** By service name. */
export type JobAnswers = Readonly<Record<string, JobAnswer>>;

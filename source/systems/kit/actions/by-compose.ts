import { StackError } from '../../../base/errors.ts';
import { requireSuccess } from '../../../engine/compose/compose.ts';
import { touchesOthers } from '../../../engine/compose/compose-drift.ts';
import { profilesOf } from '../../../engine/compose/compose-file.ts';
import type { ActionMeans } from '../types.ts';

const composeDeadlineMs = 180_000;
const cliDeadlineMs = 30_000;

type How = { readonly what: string; readonly signal?: AbortSignal };

/** Runs Compose with all of the file's profiles enabled. @throws StackError `rejected`, with Compose's output */
export async function byCompose(means: ActionMeans, words: readonly string[], { what, ...how }: How): Promise<void> {
  const compose = await means.compose();
  const run = compose.with(profilesOf(compose.project.file));
  requireSuccess(await run(words, { timeoutMs: composeDeadlineMs, ...how }), what);
}

/** Whether this Compose command for one container would also start or recreate others; true if that cannot be checked. */
export async function reachesFurther(
  means: ActionMeans,
  words: readonly string[],
  container: string,
): Promise<boolean> {
  const compose = await means.compose();
  return touchesOthers(compose.with(profilesOf(compose.project.file)), words, container).catch((error: unknown) => {
    if (error instanceof StackError) return true;
    throw error;
  });
}

/** Runs the engine's CLI (`docker` or `podman`). @throws StackError `rejected`, with the CLI's output */
export async function byCli(means: ActionMeans, words: readonly string[], { what, ...how }: How): Promise<void> {
  requireSuccess(await means.cli(words, { timeoutMs: cliDeadlineMs, ...how }), what);
}

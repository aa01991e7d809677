/** Like `Promise.all`, but fails only once both have ended. An exit before that would leave a helper container behind. */
export async function finishBoth<A, B>(work: readonly [Promise<A>, Promise<B> | B]): Promise<readonly [A, B]> {
  await Promise.allSettled(work);
  return Promise.all(work);
}

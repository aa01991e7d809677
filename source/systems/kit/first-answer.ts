import { StackError } from '../../base/errors.ts';

/** Resolves with the first request that succeeds. If all fail, throws our own mistake if there is one, else the first error. */
export const firstAnswer = <T>(requests: readonly Promise<T>[]): Promise<T> =>
  Promise.any(requests).catch(({ errors }: AggregateError) => {
    const none = new StackError('usage.invalid-address', 'invalid address: it names no host');
    throw errors.find((error) => !(error instanceof StackError)) ?? errors[0] ?? none;
  });

import { StackError } from './errors.ts';

/**
 * Resolves with the first request that succeeds. If all fail, throws the first error, but prefers one that is not a
 * StackError, because that indicates a bug.
 */
export const firstAnswer = <T>(requests: readonly Promise<T>[]): Promise<T> =>
  Promise.any(requests).catch(({ errors }: AggregateError) => {
    const unexpectedError = errors.find((error) => !(error instanceof StackError));
    const noHostError = new StackError('usage.invalid-address', 'invalid address: it names no host');
    throw unexpectedError ?? errors[0] ?? noHostError;
  });

/** Follows the failures of each kind of request, because another page's success does not show that this one works. */
import { withoutNumbers } from '../../logs/entry/entry.ts';
import { minFailures } from './recurrence.ts';

type Failure = Readonly<{ at: number }>;

const keptRoutes = 8;
const keptFailures = 100;

export class FailedRoutes<Request extends Failure> {
  /**
   * The last success (`at`) that ended several failures of its route, and when the first of those happened (`from`).
   */
  lastRecovery: Readonly<{ from: number; at: number }> | undefined;
  /** The failures since each route's last success. A route is a path without query and IDs. The latest comes last. */
  readonly #failures = new Map<string, readonly Request[]>();

  get isEmpty(): boolean {
    return this.#failures.size === 0;
  }

  add(path: string, request: Request, hasFailed: boolean): void {
    const route = withoutNumbers(path.replace(/\?.*/, ''));
    const earlier = this.#failures.get(route) ?? [];
    this.#failures.delete(route);
    if (hasFailed) this.#failures.set(route, [...earlier, request].slice(-keptFailures));
    else if (earlier.length >= minFailures) this.lastRecovery = { from: earlier[0]?.at ?? 0, at: request.at };
    const [oldest = ''] = this.#failures.keys();
    if (this.#failures.size > keptRoutes) this.#failures.delete(oldest);
  }

  /** Returns the failures of the last route that has had several since its last success. */
  findLast(): readonly Request[] {
    return [...this.#failures.values()].findLast(({ length }) => length >= minFailures) ?? [];
  }
}

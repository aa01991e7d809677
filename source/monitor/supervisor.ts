import { reportInternalError } from '../base/internal-errors.ts';
import type { Snapshot } from '../model/snapshot.ts';

type Failure = { readonly error: unknown; readonly text: string };

/**
 * Runs the recurring tasks that the verdict depends on. From an error until its next success, a task is listed in the
 * snapshot, which keeps the verdict from being ok.
 */
export class Supervisor {
  readonly #failures = new Map<string, Failure>();
  readonly #onChange: () => void;

  /** `onChange` is called when a task begins or ceases to fail. */
  constructor(onChange: () => void) {
    this.#onChange = onChange;
  }

  /** Returns null if the work throws. */
  run<T>(task: string, work: () => T): T | null {
    try {
      const result = work();
      this.#succeed(task);
      return result;
    } catch (error) {
      this.#fail(task, error);
      return null;
    }
  }

  /** Never rejects. */
  async runAsync(task: string, work: () => Promise<void>): Promise<void> {
    try {
      await work();
      this.#succeed(task);
    } catch (error) {
      this.#fail(task, error);
    }
  }

  /** Throws the error of the first of these tasks that is failing. */
  assertWorking(tasks: readonly string[]): void {
    for (const task of tasks) {
      const failure = this.#failures.get(task);
      if (failure !== undefined) throw failure.error;
    }
  }

  /** Returns the snapshot's field that lists the errors of the failing tasks, except that of `omittedTask`. */
  read(omittedTask?: string): Pick<Snapshot, 'internalErrors'> {
    const failures = [...this.#failures].filter(([task]) => task !== omittedTask);
    return failures.length === 0 ? {} : { internalErrors: failures.map(([, { text }]) => text) };
  }

  #succeed(task: string): void {
    if (this.#failures.delete(task)) this.#onChange();
  }

  #fail(task: string, error: unknown): void {
    const isNew = !this.#failures.has(task);
    this.#failures.set(task, { error, text: reportInternalError(task, error) });
    if (isNew) this.#onChange();
  }
}

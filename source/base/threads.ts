/** Lets a worker thread take part in what the process knows as a whole, such as which sessions it must close. */
import type { MessagePort } from 'node:worker_threads';

type SharedCall = { readonly name: string; readonly args: unknown };

const functions = new Map<string, (...args: never) => void>();
const ports = new Set<MessagePort>();

/** Returns a function that calls `run` in this thread, and soon afterwards in each linked one. It takes plain data. */
export function inEveryThread<Args extends readonly unknown[]>(name: string, run: (...args: Args) => void) {
  functions.set(name, run);
  return (...args: Args): void => {
    run(...args);
    for (const port of ports) port.postMessage({ name, args } satisfies SharedCall);
  };
}

/** Both threads call this with their end of one channel. The link ends with either thread. */
export function linkThread(port: MessagePort): void {
  ports.add(port);
  // A thread that has not loaded a function's module has no state to update.
  port.on('message', ({ name, args }: SharedCall) => functions.get(name)?.(...(args as never)));
  port.on('close', () => ports.delete(port)).unref();
}

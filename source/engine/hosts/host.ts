import { type Problem, StackError, toProblem } from '../../base/errors.ts';
import { hostIn } from '../address.ts';
import type { ContainerDetails, Engine, HostView } from '../types.ts';

/** One of several engines, there or not. */
export type Host = {
  readonly address: string;
  /** What was last known of it. */
  readonly known: Known;
  view(): HostView;
  /** The engine as it was last connected; null: never. */
  last(): Engine | null;
  /** Connects anew where it was lost. @throws StackError `no-engine`, which names it */
  engine(): Promise<Engine>;
  /** Its loss ends nothing that is done with the others: null then, at once where that is known. */
  tried<T>(ask: (engine: Engine) => Promise<T>): Promise<T | null>;
  /** Aborted when the connection that stands now is lost. */
  standing(): AbortSignal;
  close(): void;
};

type Known = { name: string | null; readonly containers: Map<string, ContainerDetails> };

/** By address, for the life of the process: what ran on a host that is silent is not gone, whoever connects next. */
const remembered = new Map<string, Known>();

/** `nameFor`: what it is called among the others, given what it calls itself. */
export function createHost(address: string, connect: () => Promise<Engine>, nameFor: (own: string) => string): Host {
  const known = remembered.get(address) ?? { name: null, containers: new Map() };
  remembered.set(address, known);
  let last: Engine | null = null;
  let connecting: Promise<Engine> | null = null;
  let standing = new AbortController();
  let problem: Problem | null = { kind: 'timeout', message: 'it has not answered yet', cause: null, tookMs: null };
  let since = Date.now();
  let closed = false;
  const name = (): string => known.name ?? hostIn(address) ?? address;

  function lose(error: unknown): void {
    if (!(error instanceof StackError)) throw error;
    if (problem === null) since = Date.now();
    problem = toProblem(error);
    standing.abort();
  }

  async function reconnect(): Promise<Engine> {
    try {
      const found = await connect();
      last?.close();
      if (closed) found.close();
      [last, problem, since, standing] = [found, null, Date.now(), new AbortController()];
      known.name ??= nameFor(found.machine.name);
      return found;
    } catch (cause) {
      lose(cause);
      throw new StackError('no-engine', `host ${name()} does not answer`, { cause });
    } finally {
      connecting = null;
    }
  }

  async function engine(): Promise<Engine> {
    if (problem === null && last !== null) return last;
    connecting ??= reconnect();
    return connecting;
  }

  return {
    address,
    known,
    view: () => ({ name: name(), since, problem }),
    last: () => last,
    engine,
    async tried(ask) {
      const asked = last;
      if (problem !== null || asked === null) {
        // For whoever asks next.
        if (!closed) engine().catch(unlessOurs);
        return null;
      }
      return ask(asked).catch((error: unknown) => {
        if (asked === last) lose(error);
        return null;
      });
    },
    standing: () => standing.signal,
    close() {
      closed = true;
      last?.close();
    },
  };
}

/** Why a host is away stands in its view. */
export function unlessOurs(error: unknown): null {
  if (error instanceof StackError) return null;
  throw error;
}

/** Calls between paws-top and its agent, in both directions, as lines of JSON. */
import type { Readable, Writable } from 'node:stream';
import { errorCodeOf, type Problem, StackError, toProblem } from '../../base/errors.ts';

type Functions = Readonly<Record<string, (argument: never) => unknown>>;
type Request = { readonly id: number; readonly name: string; readonly argument: unknown };
type Answer = { readonly id: number; readonly result?: unknown; readonly problem?: Problem };

/** Calls a function of the other side. @throws StackError the other side's error, or `closed.relay-ended` */
export type Call<Remote extends Functions> = <Name extends keyof Remote & string>(
  name: Name,
  ...argument: Parameters<Remote[Name]>
) => Promise<Awaited<ReturnType<Remote[Name]>>>;

export type Channel<Remote extends Functions> = { readonly call: Call<Remote>; readonly closed: Promise<void> };

const closedProblem = toProblem(new StackError('closed.relay-ended', 'the relay has ended'));

/** `local` are the functions that the other side may call. */
export function openChannel<Remote extends Functions>(
  input: Readable,
  output: Writable,
  local: Functions,
): Channel<Remote> {
  const waiting = new Map<number, (answer: Answer) => void>();
  let nextId = 0;
  let isClosed = false;

  function send(message: Request | Answer): void {
    if (output.writable) output.write(`${JSON.stringify(message)}\n`);
  }

  async function serve({ id, name, argument }: Request): Promise<void> {
    try {
      send({ id, result: await local[name]?.(argument as never) });
    } catch (error) {
      send({ id, problem: toProblem(error) });
    }
  }

  readLines(input, (line) => {
    const message = JSON.parse(line) as Request | Answer;
    if ('name' in message) void serve(message);
    else waiting.get(message.id)?.(message);
  });
  const closed = new Promise<void>((resolve) => {
    function close(): void {
      isClosed = true;
      resolve();
      for (const [id, settle] of waiting) settle({ id, problem: closedProblem });
    }
    input.on('end', close).on('close', close).on('error', close);
    output.on('error', close);
  });

  async function call(name: string, argument?: unknown): Promise<unknown> {
    const id = nextId++;
    const { result, problem } = await new Promise<Answer>((resolve) => {
      if (isClosed) return resolve({ id, problem: closedProblem });
      waiting.set(id, resolve);
      send({ id, name, argument });
    });
    waiting.delete(id);
    if (problem !== undefined) throw new StackError(errorCodeOf(problem), problem.message);
    return result;
  }

  return { call: call as Call<Remote>, closed };
}

/** Unlike readline, it drops an unfinished last line, and does not split at U+2028, which JSON leaves unescaped. */
function readLines(input: Readable, onLine: (line: string) => void): void {
  let unfinished = '';
  input.setEncoding('utf8').on('data', (text: string) => {
    const lines = text.split('\n');
    lines[0] = unfinished + lines[0];
    unfinished = lines.pop() ?? '';
    for (const line of lines) onLine(line);
  });
}

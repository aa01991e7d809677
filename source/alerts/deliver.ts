import { spawn } from 'node:child_process';
import { request as requestHttp } from 'node:http';
import { request as requestHttps } from 'node:https';
import { bodies } from './bodies.ts';
import type { Message } from './message.ts';
import type { HttpReceiver, Receiver } from './receivers.ts';

/** `why` has no word of the receiver's address or of its answer. `again`: it has not taken the message, and may later. */
export type Failure = { readonly why: string; readonly again: boolean; readonly afterMs?: number };

export type Attempt = {
  readonly env: NodeJS.ProcessEnv;
  readonly deadlineMs: number;
  /** The receiver has all of the message, and has not said yet whether it takes it. */
  readonly onHanded: () => void;
};

/** One attempt; null: it was taken. */
export const deliver = (receiver: Receiver, message: Message, attempt: Attempt): Promise<Failure | null> =>
  receiver.kind === 'command' ? run(receiver.command, message, attempt) : post(receiver, message, attempt);

/** Answers that object to the message itself, which would hold up those behind it. */
const objections = [400, 413, 415, 422];

function failureOf(status: number, retryAfter: string | undefined): Failure | null {
  if (status < 300) return null;
  // It would take the secret header elsewhere.
  if (status < 400) return { why: `HTTP ${status}, and redirects are not followed`, again: false };
  return { why: `HTTP ${status}`, again: !objections.includes(status), afterMs: 1_000 * (Number(retryAfter) || 0) };
}

/** Of the answer only the head is read. */
function post({ kind, url, headers }: HttpReceiver, message: Message, attempt: Attempt): Promise<Failure | null> {
  const body = bodies[kind](message);
  return new Promise((resolve) => {
    const request = (url.startsWith('https:') ? requestHttps : requestHttp)(url, {
      method: 'POST',
      agent: false,
      headers: { 'user-agent': 'paws-top', 'idempotency-key': message.id, ...body.headers, ...headers },
    });
    let isHanded = false;
    const silent = () => end({ why: `no answer within ${attempt.deadlineMs / 1_000} s`, again: !isHanded });
    const timer = setTimeout(silent, attempt.deadlineMs);
    function end(failure: Failure | null): void {
      clearTimeout(timer);
      request.destroy();
      resolve(failure);
    }
    request.on('error', ({ code }: NodeJS.ErrnoException) => end({ why: code ?? 'no connection', again: true }));
    request.on('response', (answer) => end(failureOf(answer.statusCode ?? 500, answer.headers['retry-after'])));
    request.end(body.text, () => {
      if (request.destroyed) return;
      isHanded = true;
      attempt.onHanded();
    });
  });
}

/** No word of the message gets into the command line. */
function run(command: string, message: Message, { env, deadlineMs, onHanded }: Attempt): Promise<Failure | null> {
  const { event, level, title, text } = message;
  return new Promise((resolve) => {
    const child = spawn(command, {
      shell: true,
      detached: true, // a group of its own: what it has started ends with it
      stdio: ['pipe', 'ignore', 'ignore'],
      env: { ...env, PAWS_EVENT: event, PAWS_LEVEL: level, PAWS_TITLE: title, PAWS_TEXT: text },
    });
    const timer = setTimeout(() => {
      end({ why: `not done within ${deadlineMs / 1_000} s`, again: false });
      if (child.pid !== undefined) process.kill(-child.pid, 'SIGKILL');
    }, deadlineMs);
    function end(failure: Failure | null): void {
      clearTimeout(timer);
      resolve(failure);
    }
    child.on('spawn', onHanded);
    child.on('error', ({ code }: NodeJS.ErrnoException) => end({ why: code ?? 'not started', again: true }));
    child.on('exit', (code, signal) => end(code === 0 ? null : { why: `exit ${code ?? signal}`, again: true }));
    child.stdin.on('error', () => {}); // it need not read
    child.stdin.end(`${JSON.stringify(message)}\n`);
  });
}

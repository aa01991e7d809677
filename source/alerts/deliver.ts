import type { ClientRequest } from 'node:http';
import { debug } from '../base/debug.ts';
import { peekHttpText, sendHttpRequest } from '../base/http.ts';
import { createProxyAgent, findHttpProxy, ProxyRefusalError } from '../base/http-proxy.ts';
import { signalProcessGroup, startProcess } from '../base/process/supervise.ts';
import { getSystemContext } from '../base/system-cas.ts';
import { withTimeout } from '../base/wait.ts';
import { withoutStartPasswords } from '../config/startup.ts';
import { alertBodyFormatters } from './bodies.ts';
import { classifyDeliveryResponse, type DeliveryFailure } from './http-failures.ts';
import type { AlertMessage } from './message.ts';
import type { AlertReceiver, HttpAlertReceiver } from './receivers.ts';

type Delivery = Promise<DeliveryFailure | null>;

export type DeliveryOptions = {
  readonly env: NodeJS.ProcessEnv;
  readonly timeoutMs: number;
  /** Called when the whole message has been sent but the receiver has not yet accepted or rejected it. */
  readonly onSent: () => void;
};

/** Makes one delivery attempt. Resolves with null if the receiver accepted the message. */
export function deliverAlert(receiver: AlertReceiver, message: AlertMessage, options: DeliveryOptions): Delivery {
  if (receiver.kind === 'command') return runCommand(receiver.command, message, options);

  const delivery = post(receiver, message, options);
  // A receiver's URL is a secret.
  debug?.track('http', `POST an alert to ${receiver.kind}`, delivery, (failure) => failure?.message ?? 'ok');
  return delivery;
}

/** Maximum length of an error body to read; all of Slack's error codes are shorter. */
const maxErrorLength = 100;

/** Posts the message. Reads only the response status and headers, plus the error code in the body for Slack. */
async function post(receiver: HttpAlertReceiver, message: AlertMessage, options: DeliveryOptions): Delivery {
  const { kind, url, headers } = receiver;
  const target = new URL(url);
  const isTls = target.protocol === 'https:';
  const proxy = findHttpProxy(target, options.env);
  if (proxy?.url === null)
    return { message: `${proxy.variable} is not a valid http:// or https:// URL`, isRetryable: true };

  const done = new AbortController();
  const toProxy = proxy?.url.protocol === 'https:' ? { secureContext: getSystemContext(options.env) } : {};
  const agent = proxy === null ? false : await createProxyAgent(target, proxy.url, { signal: done.signal, ...toProxy });
  const route = proxy === null ? '' : ` through the proxy in ${proxy.variable}`;
  const body = alertBodyFormatters[kind](message);
  let isSent = false;

  function prepare(request: ClientRequest): void {
    request.once('finish', () => {
      if (request.destroyed) return;
      isSent = true;
      options.onSent();
    });
  }

  const request = {
    method: 'POST',
    agent,
    ...(isTls && { secureContext: getSystemContext(options.env) }),
    headers: { 'user-agent': 'paws-top', 'idempotency-key': message.id, ...body.headers, ...headers },
    body: body.text,
    signal: done.signal,
    prepare,
  };
  const sending = sendHttpRequest(target, request);
  try {
    const response = await withTimeout(sending, options.timeoutMs, () => null);
    // A timeout is not retried once the message is sent, because the receiver may have acted on it.
    if (response === null)
      return { message: `no answer within ${options.timeoutMs / 1_000} s${route}`, isRetryable: !isSent };

    const status = response.statusCode ?? 500;
    const mayHaveErrorCode = kind === 'slack' && status >= 400 && status < 500;
    const text = mayHaveErrorCode ? await peekHttpText(response, maxErrorLength, options.timeoutMs) : '';
    // Only without TLS can the response be the proxy's own, so only then does an error name the proxy.
    const head = { status, retryAfter: response.headers['retry-after'], route: isTls ? '' : route };
    return classifyDeliveryResponse(kind, { ...head, body: text });
  } catch (error) {
    if (!(error instanceof ProxyRefusalError))
      return { message: `${(error as NodeJS.ErrnoException).code ?? 'no connection'}${route}`, isRetryable: true };

    const hint = error.status === 407 ? 'check the credentials in its URL' : 'check its access rules, or set NO_PROXY';
    return { message: `the proxy in ${proxy?.variable} answered HTTP ${error.status} (${hint})`, isRetryable: true };
  } finally {
    done.abort();
  }
}

/** Runs the notify command. The message goes through stdin and environment variables, never the command line. */
function runCommand(command: string, message: AlertMessage, { env, timeoutMs, onSent }: DeliveryOptions): Delivery {
  const { event, level, title, text } = message;
  return new Promise((resolve) => {
    const child = startProcess([command], {
      shell: true,
      detached: true, // own process group, so that a timeout also kills its children
      stdio: ['pipe', 'ignore', 'ignore'],
      env: { ...withoutStartPasswords(env), PAWS_EVENT: event, PAWS_LEVEL: level, PAWS_TITLE: title, PAWS_TEXT: text },
    });
    const timer = setTimeout(() => {
      end({ message: `timed out after ${timeoutMs / 1_000} s`, isRetryable: false });
      signalProcessGroup(child.pid, 'SIGKILL');
    }, timeoutMs);

    function end(failure: DeliveryFailure | null): void {
      clearTimeout(timer);
      resolve(failure);
    }

    child.on('spawn', onSent);
    child.on('error', ({ code }: NodeJS.ErrnoException) =>
      end({ message: `cannot start the command: ${code ?? 'unknown error'}`, isRetryable: true }),
    );
    child.on('exit', (code, signal) => {
      const reason = code === null ? `killed by ${signal}` : `exit code ${code}`;
      end(code === 0 ? null : { message: reason, isRetryable: true });
    });
    child.stdin?.end(`${JSON.stringify(message)}\n`);
  });
}

/** Sends requests to the user's application, by HTTP or through a command, and names it without revealing secrets. */

import type { ClientRequest, IncomingMessage } from 'node:http';
import type { AppCommand, AppHttpRequest, AppRequest, HealthCheckedApp } from '../base/app.ts';
import { debug } from '../base/debug.ts';
import { clip } from '../base/format.ts';
import { peekHttpText, readHttpText, sendHttpRequest } from '../base/http.ts';
import { closePipes, keepLastOutput, signalProcessGroup, startProcess } from '../base/process/supervise.ts';
import { redactShellCommand, redactUrl } from '../base/redact/arguments.ts';
import { createLogRedactor } from '../base/redact/log-redactor.ts';
import { startCountdown, withTimeout } from '../base/wait.ts';
import { withoutStartPasswords } from '../config/startup.ts';
import { findLastError } from '../logs/last-error.ts';
import type { DrillReason } from '../model/drills/report.ts';
import { appTlsOptions, findServerToCheck } from '../trust/app-certificates.ts';
import { requireTrustedSocket } from '../trust/certificates.ts';
import { addCurlStatus, chooseShell, curlRefusal, splitCurlStatus } from './curl.ts';
import { chooseRedirectStep, describeRedirect, isOtherPage } from './redirects.ts';

/** Health-checks an application once. Resolves with a short failure reason, or null if it is healthy. */
export type CheckApp = (
  app: AppRequest,
  timeoutMs: number,
  onResponse?: (response: AppResponse) => void,
) => Promise<DrillReason | null>;

const shorten = (text: string): string => clip(text.slice(0, 2_000), 200);

/** Returns the application's URL or command for display, with credentials redacted. */
export function redactedAppName(app: HealthCheckedApp): string {
  if ('write' in app) return nameWrite(app.write);
  return 'command' in app ? nameCommand(app.command, createLogRedactor(process.env)) : shorten(redactUrl(app.url));
}

/** Known secrets are masked before the command is shortened, which could cut one in two. */
export const nameCommand = (command: string, maskSecrets: (text: string) => string): string =>
  shorten(maskSecrets(redactShellCommand(command)));

/** Any part of a login or a query may be a secret, so both are left out. */
function nameWrite(write: AppRequest): string {
  if ('command' in write) return redactedAppName(write);
  const { origin, pathname } = new URL(write.url);
  return shorten(`${write.method} ${origin}${pathname.replaceAll('%7Bid%7D', '{id}')}`);
}

/** Names an application for a user who is about to confirm a drill. */
export const describeCheckedApp = (app: HealthCheckedApp): string =>
  `${redactedAppName(app)}${'write' in app ? ' (with writes that stay in its database)' : ''}`;

/** What an application answered. A command has no `status`, and `body` is its standard output. */
export type AppResponse = {
  readonly status: number | null;
  readonly body: string;
  readonly location?: string | undefined;
  /** The headers Server and X-Powered-By. */
  readonly software?: string;
  /** A redirect led to another page than the one that was asked for. */
  readonly isFromOtherPage?: boolean;
};
export type AppFailure = {
  readonly failure: DrillReason;
  /** The application has certainly not carried the request out. */
  readonly isRefused: boolean;
  readonly status?: number;
  /** The body of a refusal, or the end of a command's output. It is not redacted. */
  readonly body?: string;
};

const toFailure = (code: string, text: string, { isRefused = false } = {}): AppFailure => ({
  failure: { code, text: shorten(text) },
  isRefused,
});

/** Only a 4xx status shows that nothing was stored. A 5xx status may come after the commit. */
const isClientError = (status: number): boolean => status >= 400 && status < 500;

const toWrongStatus = (status: number, body: string): AppFailure => ({
  ...toFailure('app.wrong-status', `HTTP ${status}`, { isRefused: isClientError(status) }),
  status,
  body,
});

export const checkApp: CheckApp = async (app, timeoutMs, onResponse = () => {}) => {
  const answer = await sendAppRequest(app, timeoutMs);
  if ('failure' in answer) return answer.failure;
  onResponse(answer);
  return null;
};

/** Sends the request or runs the command, once. An answer that the request does not expect is a failure. */
export async function sendAppRequest(
  request: AppRequest,
  timeoutMs: number,
  isExpectedStatus?: (status: number) => boolean,
): Promise<AppResponse | AppFailure> {
  if ('command' in request) {
    // Only a read passes `isExpectedStatus`. Its command is judged by its output, so curl need not report the status.
    const command = isExpectedStatus === undefined ? addCurlStatus(request.command) : request.command;
    return requireText(await runCommand({ ...request, command }, timeoutMs), request.text);
  }

  const { status, text } = request;
  const isConfiguredStatus = (actual: number): boolean => (status === undefined ? actual < 400 : actual === status);
  // A status that the user expects may itself be a redirect, which must then not be followed.
  const send = status === undefined ? followRedirects : requestUrl;
  const answering = send(request, timeoutMs, isExpectedStatus ?? isConfiguredStatus);
  // The rest of the URL may hold a token.
  debug?.track('http', `request to the application at ${URL.parse(request.url)?.host}`, answering, describeAnswer);

  return requireText(await answering, text);
}

function requireText(answer: AppResponse | AppFailure, text = ''): AppResponse | AppFailure {
  if ('failure' in answer || answer.body.includes(text)) return answer;
  return toFailure('app.text-missing', `response does not contain "${text}"`);
}

const describeAnswer = (answer: AppResponse | AppFailure): string =>
  'failure' in answer ? `failed: ${answer.failure.text}` : `HTTP ${answer.status}`;

const maxRedirects = 5;
const isRedirect = (status: number): boolean => [301, 302, 303, 307, 308].includes(status);

async function followRedirects(
  request: AppHttpRequest,
  timeoutMs: number,
  isExpectedStatus: (status: number) => boolean,
): Promise<AppResponse | AppFailure> {
  const deadline = performance.now() + timeoutMs;
  const isAnswer = (status: number): boolean => isRedirect(status) || isExpectedStatus(status);
  let { url } = request;

  for (let count = 0; ; count += 1) {
    const answer = await requestUrl({ ...request, url }, timeoutMs, isAnswer, deadline);
    if ('failure' in answer) return answer;

    const { status, location } = answer;
    if (status === null || !isRedirect(status)) return { ...answer, isFromOtherPage: isOtherPage(request.url, url) };

    const step = location === undefined ? 'accept' : chooseRedirectStep(url, request.method ?? 'GET', status, location);
    if (step === 'accept') return { ...answer, isFromOtherPage: true };
    if (step === 'refuse' || count === maxRedirects)
      return toFailure('app.redirected', describeRedirect(url, status, location ?? ''));
    url = step.follow;
  }
}

const maxBodyLength = 65_536;

/** Sends the request on a new connection, like a new client. */
function requestUrl(
  app: AppHttpRequest,
  timeoutMs: number,
  isExpectedStatus: (status: number) => boolean,
  deadline = performance.now() + timeoutMs,
): Promise<AppResponse | AppFailure> {
  const { url, method = 'GET', headers = {}, body } = app;
  // Null if no certificate has to be checked for this URL.
  const serverToCheck = findServerToCheck(url);
  const tlsOptions = serverToCheck === null ? { rejectUnauthorized: false } : appTlsOptions();
  // The user may have to be asked about the certificate now: an application that a rehearsal starts was not up before.
  const mayAsk = true;
  const prepare = (request: ClientRequest) =>
    serverToCheck === null ? undefined : requireTrustedSocket(request, serverToCheck, mayAsk);

  const exchange = (signal: AbortSignal): Promise<AppResponse | AppFailure> =>
    sendHttpRequest(new URL(url), { method, headers, body, agent: false, signal, prepare, ...tlsOptions })
      .then((response) => readAnswer(response, isExpectedStatus).finally(() => response.destroy()))
      .catch(toConnectionFailure);

  const giveUp = (): AppFailure => toFailure('app.timeout', `no answer within ${timeoutMs / 1_000} s`);
  return withTimeout(exchange, Math.max(0, deadline - performance.now()), giveUp);
}

async function readAnswer(
  response: IncomingMessage,
  isExpectedStatus: (status: number) => boolean,
): Promise<AppResponse | AppFailure> {
  const { statusCode: status = 0 } = response;
  if (!isExpectedStatus(status)) {
    // Only the body of a refusal (4xx) says what is wrong. The result does not need it, so the wait for it is short.
    const body = isClientError(status) ? await peekHttpText(response, maxBodyLength, outputGraceMs) : '';
    return toWrongStatus(status, body);
  }

  const { location, server = '', 'x-powered-by': poweredBy = '' } = response.headers;
  const body = await readHttpText(response, (text) => text.length > maxBodyLength);
  return { status, body, location, software: `${server} ${poweredBy}` };
}

function toConnectionFailure({ code, message }: NodeJS.ErrnoException): AppFailure {
  if (code === 'precondition.tls-not-accepted')
    return toFailure('app.untrusted-certificate', message, { isRefused: true });
  return toFailure('app.connection-failed', code ?? message, { isRefused: code === 'ECONNREFUSED' });
}

/**
 * How long to wait for the rest of a refusal's body, or of the output of a command that has exited. A process in the
 * background may keep the command's pipe open.
 */
const outputGraceMs = 100;

const maxErrorLength = 4_096;
const maxErrorLines = 3;

function toCommandAnswer(exit: number | string | null, stdout: string, stderr: string): AppResponse | AppFailure {
  const { message, status } = splitCurlStatus(stderr);
  if (exit === 0 && status >= 400) return toWrongStatus(status, stdout);
  if (exit === 0) return { status: null, body: stdout };
  const isRefused = message.startsWith(curlRefusal);
  const lines = (message.trim() || stdout.trim()).split('\n');
  const body = findLastError(lines) ?? lines.slice(-maxErrorLines).join('\n');
  return { ...toFailure('app.command-failed', `command exited with ${exit}`, { isRefused }), status, body };
}

/** Runs the command in its own process group, so that killing it also kills the shell's children. */
const runCommand = ({ command, env: variables = process.env }: AppCommand, timeoutMs: number) =>
  new Promise<AppResponse | AppFailure>((resolve, reject) => {
    const env = withoutStartPasswords(variables);
    const child = startProcess([command], {
      env,
      shell: chooseShell(command),
      detached: true,
      stdio: ['ignore', 'pipe', 'pipe'],
    });

    const kill = (): void => {
      resolve(toFailure('app.timeout', `command timed out after ${timeoutMs / 1_000} s`));
      signalProcessGroup(child.pid, 'SIGKILL');
    };

    const timer = setTimeout(kill, timeoutMs);
    process.once('exit', kill);
    child.on('error', reject).on('close', (code, signal) => {
      clearTimeout(timer);
      process.off('exit', kill);
      resolve(toCommandAnswer(code ?? signal, body, readErrors()));
    });

    let body = '';
    child.stdout?.setEncoding('utf8').on('data', (chunk: string) => {
      if (body.length <= maxBodyLength) body += chunk;
    });
    const readErrors = keepLastOutput([child.stderr], maxErrorLength);

    child.on('exit', () => {
      // `close` follows only once the pipes are closed, so close them if a background process still holds them.
      const cancel = startCountdown(outputGraceMs, () => setImmediate(closePipes, child));
      child.once('close', cancel);
    });
  }).catch(({ code }: NodeJS.ErrnoException) =>
    toFailure('app.command-failed', `spawn failed: ${code}`, { isRefused: true }),
  );

import { spawn } from 'node:child_process';
import { request as requestHttp } from 'node:http';
import { request as requestHttps } from 'node:https';
import type { App } from '../../base/app.ts';
import { clip } from '../../base/format.ts';
import { redactShellCommand } from '../../base/redact/arguments.ts';

/** Health-checks an application once. Resolves with a short failure reason, or null if it is healthy. */
export type AskApp = (app: App, deadlineMs: number, onBody?: (body: string) => void) => Promise<string | null>;

const secret = /pass|secret|token|key|auth/i;
/** Matches the options and variables that pass a password to curl, redis-cli and similar tools. */
const secretOption =
  /((?:\s(?:-a|-u|--user|--pass|--password|--token)[\s=]|_(?:AUTH|PWD|PASS)=)\s*)(?:"[^"]*"|'[^']*'|\S+)/g;
const secretHeader = /((?:authorization|cookie|token|key):\s*)[^"']+/gi;
const short = (text: string): string => clip(text.slice(0, 2_000), 200);

/** Returns the application's URL or command for display, with credentials redacted. */
export function nameOf(app: App): string {
  if ('command' in app)
    return short(redactShellCommand(app.command.replace(secretOption, '$1…').replace(secretHeader, '$1…')));
  const url = new URL(app.url);
  if (url.password !== '') url.password = '***';
  for (const name of new Set(url.searchParams.keys())) if (secret.test(name)) url.searchParams.set(name, '***');
  return short(url.href);
}

export const askApp: AskApp = (app, deadlineMs, onBody = () => {}) =>
  'command' in app ? run(app.command, deadlineMs) : get(app, deadlineMs, onBody);

/** Response bodies are only read up to this size. */
const mostBytes = 65_536;

/** Sends the request on a new connection, like a new client. Skips certificate checks to allow development certificates. */
function get(
  app: Extract<App, { readonly url: string }>,
  deadlineMs: number,
  onBody: (body: string) => void,
): Promise<string | null> {
  const { url, method = 'GET', headers = {}, body, status, text } = app;
  return new Promise((resolve) => {
    const open = url.startsWith('https:') ? requestHttps : requestHttp;
    const asked = open(url, { method, headers, agent: false, rejectUnauthorized: false });
    const timer = setTimeout(() => end(`no answer within ${deadlineMs / 1_000} s`), deadlineMs);
    function end(why: string | null): void {
      clearTimeout(timer);
      asked.destroy();
      resolve(why && short(why));
    }
    asked.on('error', (error: NodeJS.ErrnoException) => end(error.code ?? error.message));
    asked.on('response', (answer) => {
      const { statusCode = 0 } = answer;
      const fits = status === undefined ? statusCode < 400 : statusCode === status;
      if (!fits) return end(`HTTP ${statusCode}`);
      let said = '';
      const isSaid = (): boolean => text === undefined || said.includes(text);
      answer.setEncoding('utf8').on('data', (part: string) => {
        said += part;
        if (said.length > mostBytes) end(isSaid() ? null : `without "${text}"`);
      });
      answer.on('end', () => onBody(said));
      answer.on('end', () => end(isSaid() ? null : `without "${text}"`));
      answer.on('error', (error: NodeJS.ErrnoException) => end(error.code ?? error.message));
    });
    // Node does not set the framing headers for the body of a GET or DELETE request.
    if (body !== undefined) asked.setHeader('content-length', Buffer.byteLength(body));
    asked.end(body);
  });
}

/** Runs the command in its own process group, so that killing it also kills the shell's children. */
const run = (command: string, deadlineMs: number): Promise<string | null> =>
  new Promise<string | null>((resolve, reject) => {
    const child = spawn(command, { shell: true, detached: true, stdio: 'ignore' });
    const kill = (): void => {
      resolve(`not done within ${deadlineMs / 1_000} s`);
      if (child.pid !== undefined) process.kill(-child.pid, 'SIGKILL');
    };
    const timer = setTimeout(kill, deadlineMs);
    process.once('exit', kill);
    child.on('error', reject).on('close', (code, signal) => {
      clearTimeout(timer);
      process.off('exit', kill);
      resolve(code === 0 ? null : `exit ${code ?? signal}`);
    });
  }).catch((error: NodeJS.ErrnoException) => `it cannot be started: ${error.code}`);

import { spawn } from 'node:child_process';
import { request as requestHttp } from 'node:http';
import { request as requestHttps } from 'node:https';
import type { App } from '../../base/app.ts';
import { clip } from '../../base/format.ts';
import { redactShellCommand } from '../../base/redact/arguments.ts';

/** Why it is not well, a few words; null: it is. */
export type AskApp = (app: App, deadlineMs: number, onBody?: (body: string) => void) => Promise<string | null>;

const secret = /pass|secret|token|key|auth/i;
/** What curl, redis-cli and others are given a password by. */
const secretOption =
  /((?:\s(?:-a|-u|--user|--pass|--password|--token)[\s=]|_(?:AUTH|PWD|PASS)=)\s*)(?:"[^"]*"|'[^']*'|\S+)/g;
const secretHeader = /((?:authorization|cookie|token|key):\s*)[^"']+/gi;
const short = (text: string): string => clip(text.slice(0, 2_000), 200);

/** As it may be printed: without what lets somebody in. */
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

/** More of an answer is not looked at. */
const mostBytes = 65_536;

/** Each over a connection of its own, as somebody who comes anew. Certificates of development are taken as they are. */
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
    // Node frames no body of a GET or DELETE by itself.
    if (body !== undefined) asked.setHeader('content-length', Buffer.byteLength(body));
    asked.end(body);
  });
}

/** In a process group of its own, so that what the shell has started ends with it. */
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

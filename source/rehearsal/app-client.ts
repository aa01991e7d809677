/** Sends a rehearsal's requests with the login that `--app-setup` obtained, and remembers the last answer. */

import { type AppFailure, type AppResponse, sendAppRequest } from '../application/app.ts';
import { type AppRequest, fillRequest } from '../base/app.ts';
import { StackError } from '../base/errors.ts';
import { clip, sanitizeLine } from '../base/format.ts';
import { findSecrets } from '../base/redact/find-secrets.ts';
import { createLogRedactor } from '../base/redact/log-redactor.ts';
import type { DrillReason } from '../model/drills/report.ts';

const maxQuotedColumns = 300;

/**
 * Lists the secrets in a request, and also each long word within them: a refusal may repeat the token that it rejects,
 * without the header's name or scheme.
 */
function listRequestSecrets(request: AppRequest): readonly string[] {
  const headers = 'url' in request ? Object.entries(request.headers ?? {}).map((header) => header.join(': ')) : [];
  const texts = 'url' in request ? [request.url, request.body ?? '', ...headers] : [request.command];
  const secrets = texts.flatMap((text) => findSecrets(text).map(({ start, end }) => text.slice(start, end)));
  return [...secrets, ...secrets.flatMap((secret) => secret.match(/[\w.+/~-]{8,}/g) ?? [])];
}

export class AppClient {
  lastAnswer: AppResponse | AppFailure | null = null;
  readonly #env: NodeJS.ProcessEnv;
  readonly #timeoutMs: number;
  #setupValue: string | null = null;
  #lastRequest: AppRequest | null = null;

  /** `env` is the application's, and has the secrets to redact. */
  constructor(env: NodeJS.ProcessEnv, timeoutMs: number) {
    this.#env = env;
    this.#timeoutMs = timeoutMs;
  }

  /** Replaces `{setup}` with the output of `--app-setup`. @throws StackError `precondition` */
  fill(request: AppRequest): AppRequest {
    const value = this.#setupValue;
    if (value === null || !JSON.stringify(request).includes('{setup}')) return request;
    // The value may become part of a header, of JSON, or of a shell's quoted word.
    const isSafeToInsert = /^[ -~]+$/.test(value) && !/["'`$\\]/.test(value);
    if (isSafeToInsert) return fillRequest(request, value, 'setup');
    const problem = 'its last line is empty, or has a quote, a backslash, a dollar sign or a non-ASCII character';
    throw new StackError(
      'precondition.app-setup',
      `Cannot use the output of --app-setup: ${problem}; print only the token`,
    );
  }

  async send(request: AppRequest): Promise<AppResponse | AppFailure> {
    this.lastAnswer = await sendAppRequest(this.fill(request), this.#timeoutMs);
    this.#lastRequest = request;
    return this.lastAnswer;
  }

  async check(request: AppRequest): Promise<DrillReason | null> {
    const answer = await this.send(request);
    return 'failure' in answer ? answer.failure : null;
  }

  /**
   * Runs the command of `--app-setup`, and returns its failure or null. The last line of its output replaces `{setup}`
   * from then on. `needsValue` says that a request has that placeholder, so that empty output is a failure.
   */
  async runSetup(command: string, needsValue: boolean): Promise<DrillReason | null> {
    const answer = await this.send({ command });
    if ('failure' in answer) return answer.failure;
    this.#setupValue = answer.body.trim().split('\n').at(-1)?.trim() ?? '';
    if (this.#setupValue !== '' || !needsValue) return null;

    // A pipeline such as `curl … | jq` succeeds without output while the application is starting.
    const failure = { code: 'app.command-failed', text: 'it prints nothing for {setup}' };
    this.lastAnswer = { failure, isRefused: false };
    return failure;
  }

  /** Returns a text such as `HTTP 422: Tracker cannot be blank`. */
  describeLastAnswer(): string {
    const answer = this.lastAnswer;
    if (answer === null) return 'no answer yet';
    if (!('failure' in answer)) {
      // The query of a redirect may hold a token.
      const redirect = answer.location === undefined ? '' : `, a redirect to ${answer.location.replace(/[?#].*/s, '')}`;
      return answer.status === null ? 'exit code 0' : this.#quote(`HTTP ${answer.status}${redirect}`);
    }
    const body = this.#quote(answer.body ?? '');
    return body === '' ? answer.failure.text : `${answer.failure.text}: ${body}`;
  }

  /** Turns a body, which may be an HTML page, into one short line without secrets. */
  #quote(body: string): string {
    const sentSecrets = this.#lastRequest === null ? [] : listRequestSecrets(this.#lastRequest);
    const redact = createLogRedactor(this.#env, [this.#setupValue ?? '', ...sentSecrets]);
    const visible = body.slice(Math.max(0, body.indexOf('<body'))).replace(/<[^<>]*>/g, ' ');
    const text = visible.replace(/\s+/g, ' ').trim();
    return clip(redact(sanitizeLine(text)), maxQuotedColumns);
  }
}

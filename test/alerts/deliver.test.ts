import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { expect, onTestFinished, test } from 'vitest';
import { deliverAlert } from '../../source/alerts/deliver.ts';
import type { AlertMessage } from '../../source/alerts/message.ts';
import { openAlertOutbox } from '../../source/alerts/outbox.ts';
import { type AlertReceiver, loadAlertReceiver } from '../../source/alerts/receivers.ts';
import { parseProjectFile } from '../../source/config/project-file.ts';
import { stopped } from '../helpers/snapshots.ts';
import { createTestFolder } from '../helpers/temporary-folder.ts';
import { startWebhookReceiver } from './receiver.ts';
import { sanitizedHostileName, simulateAlertMessages, withHostileName } from './scenario.ts';

const messages = simulateAlertMessages({ away: 0 }, [6, stopped('redis3'), withHostileName('redis3')], [20]);
const [opened, closed] = messages as [AlertMessage, AlertMessage];
const attempt = { env: process.env, timeoutMs: 10_000, onSent() {} };
const webhook = ({ url }: { readonly url: string }): AlertReceiver => ({ kind: 'webhook', url, headers: {} });

function newPath(): string {
  const folder = createTestFolder();
  return join(folder, 'outbox.json');
}

async function outboxFor(receiver: AlertReceiver, { path = newPath(), timeoutMs = attempt.timeoutMs } = {}) {
  const logged: string[] = [];
  const outbox = await openAlertOutbox({
    path,
    send: (message, onSent) => deliverAlert(receiver, message, { ...attempt, timeoutMs: timeoutMs, onSent }),
    log: (text) => logged.push(text),
  });
  onTestFinished(outbox.close);
  return { ...outbox, path, logged, queued: (): AlertMessage[] => JSON.parse(readFileSync(path, 'utf8')).queue };
}

test('names and reasons arrive as plain text at every service', async () => {
  const { url, requests } = await startWebhookReceiver();
  for (const kind of ['webhook', 'slack', 'teams', 'ntfy'] as const) {
    expect(await deliverAlert({ kind, url, headers: { 'X-Secret': 'key' } }, opened, attempt)).toBeNull();
  }
  const [json, slack, teams] = requests.slice(0, 3).map(({ body }) => JSON.parse(body));
  expect(json).toMatchObject({
    stack: sanitizedHostileName,
    members: [sanitizedHostileName],
    reasons: [expect.stringContaining(sanitizedHostileName)],
  });
  expect(requests[0]?.headers).toMatchObject({ 'x-secret': 'key', 'idempotency-key': opened.id });
  expect(slack).toMatchObject({ mrkdwn: false, text: expect.stringContaining('&lt;!channel&gt; &lt;b&gt;&amp;amp;') });
  expect(slack.text).not.toMatch(/[<>\x00\x1b]/);
  expect(teams.attachments[0].content.body[0].inlines).toMatchObject([{ type: 'TextRun', text: opened.title }]);
  expect(requests[3]).toMatchObject({ body: opened.text, headers: { 'x-sequence-id': closed.incident } });
  expect(Buffer.from(String(requests[3]?.headers['x-title']).slice(10, -2), 'base64').toString()).toBe(opened.title);
});

test('a command gets the message on stdin and in variables, and is retried after a failure but not after a timeout', async () => {
  const path = newPath();
  const run = (command: string, timeoutMs = 10_000) =>
    deliverAlert({ kind: 'command', command }, opened, { ...attempt, timeoutMs: timeoutMs });
  expect(await run(`{ cat; printf %s "$PAWS_TITLE"; } > ${path}`)).toBeNull();
  expect(readFileSync(path, 'utf8')).toBe(`${JSON.stringify(opened)}\n${opened.title}`);
  expect(await run('exit 3')).toEqual({ message: expect.stringMatching(/^exit.* 3$/), isRetryable: true });
  expect(await run('sleep 60', 100)).toMatchObject({ isRetryable: false });
});

test('a command does not get the passwords of the addresses that paws-top was started with', async () => {
  const env = { ...process.env, PAWS_TOP_START_PASSWORDS: '{"db":"example"}' };
  const command = '! printenv PAWS_TOP_START_PASSWORDS';
  expect(await deliverAlert({ kind: 'command', command }, opened, { ...attempt, env })).toBeNull();
});

test('HTTP 500 is retried with backoff, and message order is preserved', async () => {
  const receiver = await startWebhookReceiver((response, count) => response.writeHead(count < 3 ? 500 : 204).end());
  const { update, logged } = await outboxFor(webhook(receiver));
  update([], messages);
  await expect
    .poll(() => logged)
    .toEqual([expect.stringMatching(/^HTTP 500.*queued/), `sent: ${opened.title}`, `sent: ${closed.title}`]);
  expect(receiver.messages()).toEqual([opened, opened, opened, closed]);
  const [, second = 0, third = 0] = receiver.requests.map(({ at }) => at);
  expect(third - second).toBeGreaterThan(1_900);
});

test.each([307, 400])('HTTP %i is neither followed nor retried, and does not block later messages', async (status) => {
  const redirectTarget = await startWebhookReceiver();
  const receiver = await startWebhookReceiver((response) =>
    response.writeHead(status, { location: redirectTarget.url }).end(),
  );
  const { update, logged } = await outboxFor(webhook(receiver));
  update([], messages);
  await expect.poll(() => logged.length).toBe(2);
  expect([receiver.messages(), redirectTarget.requests]).toEqual([messages, []]);
});

test.each([
  [403, 'action_prohibited', 'action_prohibited'],
  [404, 'channel_not_found', 'channel_not_found'],
  [404, 'no_service\n', 'no_service'],
  [410, 'channel_is_archived', 'channel_is_archived'],
  [404, 's3cret', 'not found'],
])("Slack's HTTP %i %j is reported with its cause and not retried", async (status, body, cause) => {
  const receiver = await startWebhookReceiver((response) => response.writeHead(status).end(body));
  const { update, logged, queued } = await outboxFor({ kind: 'slack', url: receiver.url, headers: {} });
  update([], messages);
  await expect.poll(() => logged).toEqual(messages.map(() => expect.stringContaining(cause)));
  expect([receiver.requests.length, queued()]).toEqual([2, []]);
  expect(logged.join()).not.toContain('s3cret');
});

test.each([
  ['slack', 429, true],
  ['slack', 500, true],
  ['teams', 404, false],
  ['ntfy', 403, false],
  ['webhook', 404, true],
  ['webhook', 410, false],
] as const)('%s answers HTTP %i; retried: %s', async (kind, status, isRetryable) => {
  const { url } = await startWebhookReceiver((response) => response.writeHead(status).end());
  expect(await deliverAlert({ kind, url, headers: {} }, opened, attempt)).toMatchObject({ isRetryable });
});

test('the status is used even if the body of a Slack error never ends', async () => {
  const { url } = await startWebhookReceiver((response) => response.writeHead(429).write('rate'));
  const failure = await deliverAlert({ kind: 'slack', url, headers: {} }, opened, { ...attempt, timeoutMs: 1_500 });
  expect(failure).toMatchObject({ message: 'HTTP 429', isRetryable: true });
});

test('a 1 GB response is not read beyond the socket buffers', async () => {
  let megabytes = 0;
  const ended = Promise.withResolvers<unknown>();
  function* gigabyte() {
    for (; megabytes < 1_024; megabytes += 1) yield Buffer.alloc(2 ** 20);
  }
  const receiver = await startWebhookReceiver((response) =>
    pipeline(gigabyte, response).then(ended.resolve, ended.resolve),
  );
  expect(await deliverAlert(webhook(receiver), opened, attempt)).toBeNull();
  await ended.promise;
  expect(megabytes).toBeLessThan(32);
});

test('a receiver that never responds gets each message once', async () => {
  const receiver = await startWebhookReceiver(() => {});
  const { update, logged } = await outboxFor(webhook(receiver), { timeoutMs: 1_500 });
  update([], messages);
  await expect.poll(() => logged.filter((text) => text.includes('not be retried')).length).toBe(2);
  expect(receiver.messages()).toEqual(messages);
});

test('a message that a slow receiver is processing leaves the saved queue, and returns if it is rejected', async () => {
  const refuse = Promise.withResolvers<void>();
  const receiver = await startWebhookReceiver((response) => refuse.promise.then(() => response.writeHead(503).end()));
  const { update, queued } = await outboxFor(webhook(receiver));
  update([], messages);
  await expect.poll(queued).toEqual([closed]);
  refuse.resolve();
  await expect.poll(queued).toEqual(messages);
});

test('the queue is bounded, contains no secret, and is sent by the next process', async () => {
  const receiver = await startWebhookReceiver();
  receiver.down();
  const first = await outboxFor(webhook(receiver));
  first.update(
    [],
    Array.from({ length: 203 }, (_, index) => ({ ...opened, id: String(index) })),
  );
  await expect.poll(() => first.logged.at(-1)).toMatch(/^ECONNREFUSED.*queued/);
  await first.close();
  expect(first.queued()).toHaveLength(200);
  expect(readFileSync(first.path, 'utf8')).not.toContain('s3cret');
  await receiver.up();
  await outboxFor(webhook(receiver), first);
  await expect.poll(() => receiver.messages().slice(0, 2)).toMatchObject([{ id: '3' }, { id: '4' }]);
});

test.each(['{"version":1,"al', 'null', '{"version":2,"alerts":[],"queue":[]}'])(
  'an unreadable queue file %s is moved aside',
  async (text) => {
    const path = newPath();
    writeFileSync(path, text);
    const { logged } = await outboxFor(webhook(await startWebhookReceiver()), { path });
    expect([logged, existsSync(`${path}.unread`)]).toEqual([[expect.stringContaining(`${path}.unread`)], true]);
  },
);

test('messages are still sent if the queue cannot be written to disk', async () => {
  const file = newPath();
  writeFileSync(file, '');
  const receiver = await startWebhookReceiver();
  const { update, logged } = await outboxFor(webhook(receiver), { path: join(file, 'below') });
  update([], messages);
  await expect.poll(receiver.messages).toEqual(messages);
  expect(logged[0]).toContain('cannot save');
});

const fromFile = (text: string, env: NodeJS.ProcessEnv = {}) =>
  loadAlertReceiver('webhook', env, async (kind) => parseProjectFile(`notify: ${text}`, 'file', env).notify?.(kind));

test('the environment overrides the file, and only the selected receiver’s variables must be set', async () => {
  const text = '{ slack: $UNSET, webhook: { url: "http://localhost/$KEY", header: "X-Key: $KEY" } }';
  expect(await fromFile(text, { KEY: 'k' })).toEqual({
    kind: 'webhook',
    url: 'http://localhost/k',
    headers: { 'X-Key': 'k' },
  });
  expect(await fromFile(text, { PAWS_WEBHOOK_URL: 'http://localhost/' })).toEqual(
    webhook({ url: 'http://localhost/' }),
  );
});

test.each([
  ['s3cret', 'usage.missing-receiver', 'PAWS_WEBHOOK_URL'],
  ['{ webhook: localhost/s3cret }', 'usage.invalid-receiver', 'http://'],
  ['{ webhook: "http://me:s3cret%@localhost" }', 'usage.invalid-receiver', '%25'],
  ['{ webhook: [s3cret] }', 'usage.invalid-receiver', '{ url, header }'],
  ['{ webhook: $s3cret }', 'usage.unset-variable', 'notify.webhook'],
  ['{ webhook: { url: "http://localhost", header: s3cret } }', 'usage.invalid-receiver', 'Name: value'],
])('notify: %s is rejected without quoting the value', async (text, code, hint) => {
  const error = await fromFile(text).catch((thrown: unknown) => thrown);
  expect(error).toMatchObject({ code, message: expect.stringContaining(hint) });
  expect(String(error)).not.toContain('s3cret');
});

test('an open alert that version 0.1.0 saved without codes is continued', async () => {
  const path = newPath();
  const alert = { id: 'open', reasons: ['redis3 is not running'] };
  writeFileSync(path, JSON.stringify({ version: 1, alerts: [alert], queue: [] }));
  const outbox = await outboxFor(webhook(await startWebhookReceiver()), { path });
  expect(outbox.restoredAlerts).toEqual([{ ...alert, reasonCodes: [] }]);
});

import { createHash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { runAlertNotifier } from '../../source/alerts/notifier.ts';
import { createStore } from '../../source/monitor/store.ts';
import { projectStateDir, selectedEngineEnvVar, writePrivateFile } from '../../source/platform/state-dir.ts';
import { tempStateEnv } from '../journal/journal-entries.ts';
import { startWebhookReceiver } from './receiver.ts';

/** Starts a notifier for the project "shop" on an engine, and returns what it has logged. */
function startNotifier(env: NodeJS.ProcessEnv, engine: string, url: string) {
  const stop = new AbortController();
  const logged: string[] = [];
  const store = createStore();
  const subscribed = Promise.withResolvers<void>();
  const subscribe = (listener: () => void) => {
    subscribed.resolve();
    return store.subscribe(listener);
  };
  const running = runAlertNotifier({ kind: 'webhook', url } as Parameters<typeof runAlertNotifier>[0], {
    store: { ...store, subscribe },
    env: { ...env, [selectedEngineEnvVar]: engine },
    project: 'shop',
    cluster: null,
    signal: stop.signal,
    log: (text) => logged.push(text),
  });
  onTestFinished(async () => {
    stop.abort();
    await running;
  });
  return { logged, lockAcquired: subscribed.promise };
}

test('same-named stacks on two engines both send alerts; on one engine the second notifier waits', async () => {
  const [env, { url }] = [tempStateEnv(), await startWebhookReceiver()];
  await startNotifier(env, 'ssh://a', url).lockAcquired;
  await startNotifier(env, 'ssh://b', url).lockAcquired;
  const { logged } = startNotifier(env, 'ssh://a', url);
  await expect.poll(() => logged.join()).toContain(`process ${process.pid}`);
});

test('the queue of version 0.1.0 is taken over by the first notifier, and sent once', async () => {
  const [env, receiver] = [tempStateEnv(), await startWebhookReceiver()];
  const key = createHash('sha256').update(`null ${receiver.url}`).digest('hex').slice(0, 16);
  const legacy = join(projectStateDir(env, 'shop'), 'alerts', `webhook-${key}`, 'outbox.json');
  const queue = [{ schema: 1, id: 'queued', title: 'shop is down', text: 'no leader' }];
  await writePrivateFile(legacy, JSON.stringify({ version: 1, alerts: [], queue }));
  const first = startNotifier(env, 'ssh://a', receiver.url);
  await first.lockAcquired;
  await startNotifier(env, 'ssh://b', receiver.url).lockAcquired;
  await expect.poll(() => first.logged).toHaveLength(1);
  expect(receiver.messages()).toEqual(queue);
  expect(existsSync(legacy)).toBe(false);
});

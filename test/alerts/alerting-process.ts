import { eventually } from '../helpers/stack.ts';
import { createTestFolder } from '../helpers/temporary-folder.ts';
import { runMetrics } from '../metrics/run-metrics.ts';
import { startWebhookReceiver } from './receiver.ts';

/** Opens a webhook receiver and returns it with a function that starts a paws-top process that notifies it. */
export async function setUpAlertReceiver() {
  const receiver = await startWebhookReceiver();
  const state = createTestFolder();
  const env = { XDG_STATE_HOME: state, PAWS_WEBHOOK_URL: receiver.url, PAWS_WEBHOOK_HEADER: 'X-Key: s3cret' };
  return {
    receiver,
    env,
    start: () => runMetrics(['--notify', 'webhook'], env),
    waitForAlert: (event: string) =>
      eventually(() => receiver.messages().find((message) => message.event === event) ?? null, 100_000),
  };
}

import { alertReceiverKinds } from '../../base/alert-receivers.ts';
import { declareCommand, type FlagValues, parsed, severalOf, toggle } from '../declare.ts';
import { globalFlags, heartbeat } from '../flags.ts';

const metricsFlags = {
  listen: parsed(
    'ADDRESS',
    'serve metrics at this address; "none" turns the metrics server off',
    '127.0.0.1:9464',
    String,
  ),
  notify: severalOf('HOW', `send incident alerts to: ${alertReceiverKinds.join(', ')}`, alertReceiverKinds),
  interval: { ...globalFlags.interval, default: '3000', isHidden: true },
  heartbeat,
  observe: toggle('exit when the Prometheus container is removed (used by up --observe)'),
};
export type MetricsFlags = FlagValues<typeof metricsFlags>;

export const metrics = declareCommand({
  description: 'serve Prometheus metrics and send alerts, without a screen',
  flags: metricsFlags,
  details:
    'While the stack is healthy, members are polled every 3 s unless --interval is given. Configure alert receivers with the environment variables PAWS_WEBHOOK_URL, PAWS_NTFY_URL, PAWS_SLACK_URL, PAWS_TEAMS_URL and PAWS_NOTIFY_COMMAND, or under "notify" in .paws-top.yaml. Press Ctrl+C to stop.',
  exitCodes: { 0: 'done', 1: 'failed' },
  examples: ['paws-top metrics', 'paws-top metrics --notify slack --notify command --listen none'],
});

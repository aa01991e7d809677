import { runAlertNotifier } from '../../alerts/notifier.ts';
import type { AlertOutboxOptions } from '../../alerts/outbox.ts';
import { type AlertReceiver, loadAlertReceiver } from '../../alerts/receivers.ts';
import { alertReceiverKinds } from '../../base/alert-receivers.ts';
import { StackError } from '../../base/errors.ts';
import type { ProjectFile } from '../../config/project-file.ts';
import type { Monitor, MonitorStore } from '../../monitor/types.ts';
import type { GlobalFlags } from '../flags.ts';

type NotifyContext = {
  readonly flags: GlobalFlags & { readonly notify: readonly string[] };
  readonly env: NodeJS.ProcessEnv;
};
type NotifyOptions = NotifyContext &
  Pick<AlertOutboxOptions, 'log'> & { readonly store: MonitorStore; readonly signal: AbortSignal };

/** Loads the receivers selected with `--notify`. @throws StackError `usage` */
export function loadSelectedAlertReceivers(context: NotifyContext): Promise<readonly AlertReceiver[]> {
  const fromFile = async (kind: string): Promise<unknown> => (await loadProjectFile(context, kind))?.notify?.(kind);
  const kinds = alertReceiverKinds.filter((kind) => context.flags.notify.includes(kind));
  return Promise.all(kinds.map((kind) => loadAlertReceiver(kind, context.env, fromFile)));
}

/** Finds the stack's project file. It needs the user's consent only for the receiver of this `kind`. */
async function loadProjectFile({ flags, env }: NotifyContext, kind: string): Promise<ProjectFile | null> {
  const [{ connectPlatform }, { runStackDiscovery }, { loadStackProjectFile }] = await Promise.all([
    import('../../platform/connect.ts'),
    import('../../systems/find/stack-discovery.ts'),
    import('../../systems/find/project-config.ts'),
  ]);
  const platform = await connectPlatform({ host: flags.host ?? null, env });
  try {
    if (platform.membersFile !== undefined) return platform.membersFile;
    const all = await platform.list([]);
    let stack = flags.project;
    if (stack === undefined) {
      const { topology } = await runStackDiscovery(platform, all, { project: null });
      stack = topology.stack;
    }

    const stackContainers = all.filter(({ container }) => container.project === stack);
    return await loadStackProjectFile(stackContainers, all, process.cwd(), [`notify.${kind}`]);
  } finally {
    platform.close();
  }
}

/** Runs a notifier for each receiver, concurrently, until aborted. */
export async function runAlertNotifiers(receivers: readonly AlertReceiver[], options: NotifyOptions): Promise<void> {
  const { flags, log, ...rest } = options;
  const common = { ...rest, project: flags.project ?? null, cluster: flags.cluster ?? null };
  const run = (receiver: AlertReceiver) =>
    runAlertNotifier(receiver, { ...common, log: (text, level) => log(`${receiver.kind}: ${text}`, level) });
  await Promise.all(receivers.map(run));
}

const alertCodes = { info: 'monitor.alert-notice', warning: 'monitor.alert-problem' } as const;

/** Sends alerts while the UI runs and logs deliveries to its timeline. Resolves with a function that stops the alerts. */
export async function startBackgroundNotifiers(monitor: Monitor, context: NotifyContext): Promise<() => Promise<void>> {
  const receivers = await loadSelectedAlertReceivers(context);
  const closing = new AbortController();
  const log: AlertOutboxOptions['log'] = (text, level) =>
    monitor.addEvent({ at: Date.now(), source: 'paws-top', subject: null, level, code: alertCodes[level], text });
  const options = { ...context, store: monitor.store, signal: closing.signal, log };
  const done = runAlertNotifiers(receivers, options).catch((error: unknown) => {
    if (!(error instanceof StackError)) throw error;
    log(`cannot send alerts: ${error.message}`, 'warning');
  });
  return () => {
    closing.abort();
    return done;
  };
}

import { notify } from '../../alerts/notifier.ts';
import type { OutboxOptions } from '../../alerts/outbox.ts';
import { loadReceiver, type Receiver } from '../../alerts/receivers.ts';
import { StackError } from '../../base/errors.ts';
import type { ProjectFile } from '../../engine/project-file.ts';
import type { Monitor, MonitorStore } from '../../monitor/types.ts';
import { receiverKinds } from '../flag-table.ts';
import type { Flags } from '../flags.ts';

type NotifyContext = { readonly flags: Flags; readonly env: NodeJS.ProcessEnv };
type NotifyOptions = NotifyContext &
  Pick<OutboxOptions, 'say'> & { readonly store: MonitorStore; readonly signal: AbortSignal };

/** Loads the receivers selected with `--notify`. @throws StackError `usage` */
export function loadReceivers(context: NotifyContext): Promise<readonly Receiver[]> {
  let file: Promise<ProjectFile | null> | undefined;
  const fromFile = async (kind: string): Promise<unknown> => {
    file ??= projectFile(context);
    return (await file)?.notify?.(kind);
  };
  const kinds = receiverKinds.filter((kind) => context.flags.notify.includes(kind));
  return Promise.all(kinds.map((kind) => loadReceiver(kind, context.env, fromFile)));
}

async function projectFile({ flags, env }: NotifyContext): Promise<ProjectFile | null> {
  const [{ connectEngine }, { survey }, { loadProjectConfig }] = await Promise.all([
    import('../../engine/connect.ts'),
    import('../../systems/find/survey.ts'),
    import('../../systems/find/project-config.ts'),
  ]);
  const engine = await connectEngine({ host: flags.host ?? null, env });
  try {
    if (engine.listed !== undefined) return engine.listed;
    const all = await engine.list();
    const stack = flags.project ?? (await survey(engine, all, { project: null })).topology.stack;
    const own = all.filter(({ container }) => container.project === stack);
    return await loadProjectConfig(own, all);
  } finally {
    engine.close();
  }
}

/** Runs a notifier for each receiver, concurrently, until aborted. */
export async function notifyAll(receivers: readonly Receiver[], { flags, say, ...rest }: NotifyOptions): Promise<void> {
  const { project = null, cluster = null } = flags;
  const each = receivers.map((receiver) =>
    notify(receiver, { ...rest, project, cluster, say: (text, level) => say(`${receiver.kind}: ${text}`, level) }),
  );
  await Promise.all(each);
}

const alertCodes = { info: 'monitor.alert-notice', warning: 'monitor.alert-problem' } as const;

/** Sends alerts while the UI runs and logs deliveries to its timeline. Resolves with a function that stops it. */
export async function startBackgroundNotifiers(monitor: Monitor, context: NotifyContext): Promise<() => Promise<void>> {
  const receivers = await loadReceivers(context);
  const closing = new AbortController();
  const say: OutboxOptions['say'] = (text, level) =>
    monitor.tell({ at: Date.now(), source: 'paws-top', subject: null, level, code: alertCodes[level], text });
  const done = notifyAll(receivers, { ...context, store: monitor.store, signal: closing.signal, say }).catch(
    (error: unknown) => {
      if (!(error instanceof StackError)) throw error;
      say(`cannot send alerts: ${error.message}`, 'warning');
    },
  );
  return () => {
    closing.abort();
    return done;
  };
}

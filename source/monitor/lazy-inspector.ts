import type { StackState } from '../model/view.ts';
import type { CreateInspector, Inspector, MonitorOptions } from './types.ts';

/** Returns an inspector that loads the real one when it is first needed, so that it does not delay the first frame. */
export function loadInspectorLazily(
  { inspector: options }: MonitorOptions,
  dependencies: Omit<Parameters<CreateInspector>[0], 'isContinuous'>,
): Inspector {
  let loading: Promise<void> | undefined;
  let loaded: Inspector | null = null;
  let latest: StackState | null = null;
  let isStopped = false;
  const load = () =>
    (loading ??= options?.load().then((create) => {
      if (isStopped) return;
      loaded = create({ ...dependencies, isContinuous: options.isContinuous });
      if (latest !== null) loaded.follow(latest);
    }));
  return {
    follow(state) {
      latest = state;
      loaded?.follow(state);
      if (options?.isContinuous) void load();
    },
    async inspect() {
      await load();
      await loaded?.inspect();
    },
    read: () => loaded?.read() ?? {},
    stop() {
      isStopped = true;
      loaded?.stop();
    },
  };
}

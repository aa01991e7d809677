/** Finds a server that a stop would kill, because a shell gets the signal in its place and does not pass it on. */
import { posix } from 'node:path';
import { fallbackOnStackError } from '../base/errors.ts';
import type { DataFate, MemberData } from '../model/guard.ts';
import type { ContainerDetails } from '../platform/container.ts';
import type { Platform } from '../platform/platform.ts';
import type { ContainerStorage } from '../platform/storage.ts';
import type { LocatedMember } from '../systems/contract/data-rules.ts';
import { shells } from '../systems/find/command.ts';
import { hasNoVolume } from './fate.ts';

const killed: DataFate = {
  outcome: 'unknown',
  why: 'it runs below a shell, so a stop kills it before it saves; let it save now, and put `exec` before its command',
};

/** The engine signals only the first process, and an init only its child. A shell without a `trap` forwards nothing. */
async function isBelowShell(platform: Platform, { container: { id }, pid }: ContainerDetails): Promise<boolean> {
  const [first, second] = (await platform.processes?.({ id, pid }).catch(fallbackOnStackError([]))) ?? [];
  const isInit = /(?:init|tini)$/.test(first?.argv[0] ?? '');
  const [program = '', ...args] = (isInit ? second : first)?.argv ?? [];
  if (!shells.has(posix.basename(program))) return false;

  const [file = '-c'] = args;
  const script = file.startsWith('/')
    ? await platform.readFile?.(id, file).catch(fallbackOnStackError(''))
    : args.join(' ');
  return !/\btrap\b/.test(script ?? '');
}

/** A server that saves only now and then keeps its last writes only if it gets to shut down. */
export async function withStopSignal(
  data: MemberData,
  { platform, details }: LocatedMember,
  storage: ContainerStorage | null,
): Promise<MemberData> {
  // A cache that was given no volume is not protected.
  const isAtRisk =
    storage !== null && !hasNoVolume(storage) && data.isSavedPeriodically && details.container.state === 'running';
  if (!isAtRisk || !(await isBelowShell(platform, details))) return data;

  const doubt = (fate: DataFate): DataFate => (fate.outcome === 'kept' ? killed : fate);
  const { stop, restart, recreate, remove } = data.fates;
  return {
    ...data,
    fates: { stop: doubt(stop), restart: doubt(restart), recreate: doubt(recreate), remove: doubt(remove) },
  };
}

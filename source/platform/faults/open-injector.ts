import { StackError } from '../../base/errors.ts';
import type { Platform } from '../platform.ts';
import type { FaultInjector } from './injector.ts';

/** @throws StackError `precondition` if the platform injects no faults */
export async function openFaultInjector({ faults }: Platform, kindOrStep?: string): Promise<FaultInjector> {
  // A drill file's command, and the undo of any command, work on every platform.
  if (kindOrStep === 'command') {
    const { createCommandInjector } = await import('../commands/injector.ts');
    return createCommandInjector();
  }
  if (faults !== undefined) return faults.open();
  const message = 'this operation requires a container engine, but the members are known only by address';
  throw new StackError('precondition.engine-required', message);
}

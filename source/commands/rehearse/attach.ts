/** `paws-top rehearse --attach`: tests running containers, by redirecting their database connections to a relay. */

import type { DrillReport } from '../../model/drills/report.ts';
import { planAttachments } from '../../rehearsal/attach/plan.ts';
import { type RehearsalRequest, rehearseAttached } from '../../rehearsal/attach/rehearse.ts';
import { openAttachContext, planAndConfirm } from '../attach-context.ts';
import type { CommandDependencies } from '../command-dependencies.ts';
import { limitHealingAfterInterrupt } from '../drill/drill-safety.ts';
import { withStackToChange } from '../target/select.ts';
import type { RehearseFlags } from './declaration.ts';

/** Asks for confirmation, and runs the rehearsal on the services named by `--attach`. @throws StackError */
export async function rehearseServices(
  dependencies: CommandDependencies<RehearseFlags>,
  rehearsal: RehearsalRequest,
): Promise<DrillReport> {
  const context = await openAttachContext(await withStackToChange(dependencies));
  const cancelLimit = limitHealingAfterInterrupt(rehearsal.signal);
  try {
    const plan = () => planAttachments(context, dependencies.flags.attach, 'rehearsal');
    const targets = await planAndConfirm(dependencies, context, plan, rehearsal.signal);
    return await rehearseAttached(context, targets, rehearsal);
  } finally {
    cancelLimit();
    context.platform.close();
  }
}

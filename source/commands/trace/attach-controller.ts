/** Attaching, for the screen. */
import { StackError } from '../../base/errors.ts';
import { startLiveTrace } from '../../drills/attach/live-trace.ts';
import { planAttachment } from '../../drills/attach/plan.ts';
import type { AttachController } from '../../drills/attach/types.ts';
import { openAttachContext } from './attach-context.ts';

/** A plan is made again after its confirmation, for the very container that was confirmed. */
export async function openAttachController(
  ...options: Parameters<typeof openAttachContext>
): Promise<AttachController> {
  const context = await openAttachContext(...options);
  return {
    plan: async (client, purpose) => (await planAttachment(context, client, purpose)).plan,
    async attach({ containerId }, listener, signal) {
      const target = await planAttachment(context, containerId, 'trace');
      return startLiveTrace(context, target, listener, signal);
    },
    canRehearse: async () => false,
    rehearse: () => Promise.reject(new StackError('usage.missing-argument', 'the project file has no app.write')),
  };
}

/** Lets the screen trace or rehearse a running container, by redirecting its database connections to a relay. */

import { toProblem } from '../../base/errors.ts';
import { shell } from '../../base/quoting.ts';
import { startLiveTrace } from '../../rehearsal/attach/live-trace.ts';
import { planAttachment, planAttachments } from '../../rehearsal/attach/plan.ts';
import type { AttachController } from '../../rehearsal/attach/types.ts';
import { loadStackProjectFile } from '../../systems/find/project-config.ts';
import type { FileUse } from '../../trust/reach.ts';
import { openAttachContext } from '../attach-context.ts';
import type { CommandDependencies } from '../command-dependencies.ts';
import { readFlags } from '../declare.ts';
import { rehearseFlags } from '../rehearse/declaration.ts';

/** `attach` and `rehearse` plan again by container id, so that they act on the container that the user confirmed. */
export async function openAttachController(
  options: Pick<CommandDependencies, 'flags' | 'env' | 'program'>,
  findProject: () => string | null,
): Promise<AttachController> {
  const context = await openAttachContext(options, findProject);

  async function loadProjectFile(uses: readonly FileUse[]) {
    const all = await context.platform.list(findProject() ?? []);
    const inStack = all.filter(({ container }) => container.project === findProject());
    return loadStackProjectFile(inStack, all, process.cwd(), uses);
  }

  return {
    plan: async (client, purpose) => (await planAttachment(context, client, purpose)).plan,
    async attach({ containerId }, listener, signal) {
      const target = await planAttachment(context, containerId, 'trace');
      return startLiveTrace(context, target, listener, signal);
    },
    // Offer a rehearsal for an untrusted file too. The rehearsal then reports that problem.
    canRehearse: () =>
      loadProjectFile(['app']).then(
        (file) => file?.apps.some((app) => 'write' in app) === true,
        (error: unknown) => toProblem(error).code === 'usage.untrusted-file' || Promise.reject(error),
      ),
    async rehearse({ client, containerId }, { onStep, onTrials }, signal) {
      const { rehearseAttached } = await import('../../rehearsal/attach/rehearse.ts');
      const { removeInternalVariables } = await import('../drill/app-flags.ts');
      const { parseRehearsalSettings } = await import('../rehearse/settings.ts');

      const targets = await planAttachments(context, [containerId], 'rehearsal');
      return rehearseAttached(context, targets, {
        settings: parseRehearsalSettings(readFlags(rehearseFlags), await loadProjectFile(['app', 'rehearse'])),
        env: removeInternalVariables(options.env),
        signal,
        print: onStep,
        formatRepeat: (id) => shell`paws-top rehearse --attach ${client} --only ${id}`,
        onTrials,
      });
    },
  };
}

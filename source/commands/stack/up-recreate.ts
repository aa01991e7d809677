import { StackError } from '../../base/errors.ts';
import { formatList } from '../../base/format.ts';
import { findContainersToRecreate, type RunCompose } from '../../engine/compose/compose.ts';
import { recogniseContainerRole } from '../../systems/find/recognise.ts';
import { retryOnce } from '../../systems/kit/poll.ts';
import { type LeadershipMover, listMovableSystems } from './leadership-mover.ts';
import type { UpContext } from './up-prepare.ts';

/**
 * Prints which running containers Compose will recreate, and moves leadership to unaffected members first. If none can
 * take over, prints a note and continues, because `up` is also used to repair an unhealthy stack.
 */
export async function moveLeadersBeforeRecreate(
  { setup, project, progress, mover }: UpContext & { readonly mover: LeadershipMover },
  compose: RunCompose,
  starting: readonly string[],
): Promise<void> {
  const running = (await retryOnce(setup.engine.list)).flatMap((details) => {
    const { name, service, state, project: owner } = details.container;
    const isOurs = owner === project.name && state === 'running' && service !== null && starting.includes(service);
    return isOurs ? [{ name, service, role: recogniseContainerRole(details) }] : [];
  });
  const services = [...new Set(running.map(({ service }) => service))];
  const names = await findContainersToRecreate(compose, services).catch((error: unknown): readonly string[] => {
    if (error instanceof StackError) return []; // older Compose versions cannot report this
    throw error;
  });
  const recreated = running.filter(({ name }) => names.includes(name));
  if (recreated.length === 0) return;
  const serviceList = formatList(recreated.map(({ service }) => service));
  progress.note(`recreating ${serviceList}: the compose file or the image has changed`);
  const staying = running.filter((each) => !recreated.includes(each));
  const roles = (await listMovableSystems()).filter((role) => recreated.some((each) => each.role === role));
  const rolesWithoutCandidate = roles.filter((role) => !staying.some((each) => each.role === role));
  if (rolesWithoutCandidate.length > 0)
    progress.note(`expect downtime for ${formatList(rolesWithoutCandidate)}: all running members are being recreated`);
  if (rolesWithoutCandidate.length === roles.length) return;
  await mover.move(project.name, new Set(staying.map(({ service }) => service))).catch((error: unknown) => {
    if (!(error instanceof StackError)) throw error;
    progress.note(`continuing without a switchover: ${error.message}`);
  });
}

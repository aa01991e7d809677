/** Reads what the members that refuse paws-top listen on. That explains a refusal also when no client has tried lately. */

import { fallbackOnStackError } from '../../base/errors.ts';
import type { Reading } from '../../base/reading.ts';
import type { Container } from '../../base/topology.ts';
import type { MemberAccess } from '../../model/access.ts';
import type { ProbedMember } from '../../model/by-system.ts';
import type { Refusal } from '../../model/evidence.ts';
import type { Link } from '../../model/link.ts';
import { readListeners } from '../../platform/sockets.ts';
import { describeLocalListener } from '../../systems/advice/listeners.ts';
import { resolveContainerPort } from '../../systems/clients/connection-strings.ts';
import { startupMs } from '../explain/scope.ts';
import type { LinkContext } from '../links/stack.ts';

type Member = ProbedMember<unknown> & { readonly postgres?: Reading<unknown> };

export async function observeRefusals(context: LinkContext, links: readonly Link[]): Promise<readonly Refusal[]> {
  const refusals = await Promise.all(context.access.map((access) => observeRefusal(access, context, links)));
  return refusals.filter((refusal) => refusal !== null);
}

/** A published port accepts a connection, and closes it if the container refuses (docker-proxy). */
const isRefused = ({ problem }: Reading<unknown>): boolean =>
  problem?.kind === 'closed' || (problem?.kind === 'refused' && problem.code !== 'refused.shutting-down');

async function observeRefusal(
  access: MemberAccess,
  context: LinkContext,
  links: readonly Link[],
): Promise<Refusal | null> {
  const { snapshot, containers, platform } = context;
  const { name, system, container } = access.member;
  const members: readonly Member[] = snapshot[system] ?? [];
  const member = members.find((candidate) => candidate.name === name);
  const details = containers.find((candidate) => candidate.container.name === container);
  if (member === undefined || details?.container.state !== 'running') return null;

  const isPostgresRefused = member.postgres !== undefined && isRefused(member.postgres);
  if (!isPostgresRefused && !isRefused(member.reading)) return null;

  // A manager, such as Patroni, is polled on another port than its database.
  const isManager = access.postgres !== null && access.postgres.endpoint?.port !== access.endpoint?.port;
  const target = { id: details.container.id, pid: details.pid };
  const listeners = await readListeners(platform, target, () => false).catch(fallbackOnStackError(null));
  if (listeners === null) return null;

  const endpoint = isPostgresRefused ? access.postgres?.endpoint : access.endpoint;
  const port = resolveContainerPort(endpoint ?? null, details, 0);
  if (listeners.loopback.includes(port)) {
    const problem = describeLocalListener(access.member, isManager && !isPostgresRefused ? 'manager' : 'server');
    return mayBeSettingUp(details.container, snapshot.at)
      ? null
      : { member: name, listens: 'on-localhost', ...problem };
  }
  if (listeners.open.length === 0) return { member: name, listens: 'nowhere' };

  const servesOthers = !isManager && listeners.open.includes(port) && hasOnlyOtherClients(member, links);
  return servesOthers ? { member: name, listens: 'for-others' } : null;
}

function hasOnlyOtherClients({ name, reading }: Member, links: readonly Link[]): boolean {
  const hasNeverAnswered = reading.problem?.kind === 'refused' && reading.value === null;
  return (
    hasNeverAnswered &&
    links.some(({ member, state, kind }) => member === name && state === 'connected' && kind === 'application')
  );
}

/** An image's start script may set the server up on localhost first. */
const mayBeSettingUp = ({ health, startedAt }: Pick<Container, 'health' | 'startedAt'>, now: number): boolean =>
  health === 'starting' || now - (startedAt ?? 0) < startupMs;

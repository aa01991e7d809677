import type { Problem } from '../../base/errors.ts';
import { type Container, isTunnel } from '../../base/topology.ts';
import type { MemberAccess } from '../../engine/types.ts';
import type { EngineConnectionStatus } from '../../stack/snapshot.ts';

/** Returns a problem if our own tunnel to a member is down, so that its errors are not blamed on the member; else null. */
export type TunnelProblemCheck = (access: MemberAccess) => Problem | null;

type GetState = () => {
  readonly view: EngineConnectionStatus | undefined;
  readonly containers: ReadonlyMap<string, Container>;
};

export const createTunnelProblemCheck =
  (getState: GetState): TunnelProblemCheck =>
  ({ endpoint, member }) => {
    if (!isTunnel(endpoint?.via)) return null;
    const { view, containers } = getState();
    const host = view?.hosts?.find(({ name }) => name === containers.get(member.container)?.host);
    if (view?.state === 'connected' && host?.problem == null) return null;
    const message = `${host === undefined ? 'its container engine' : `host ${host.name}`} did not answer`;
    return { kind: 'unreachable', code: 'unreachable.tunnel-down', message, cause: null, tookMs: null };
  };

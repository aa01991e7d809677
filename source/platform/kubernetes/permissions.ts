import { formatList } from '../../base/format.ts';
import type { Api } from './client/api.ts';

/** A verb and a resource, such as `create pods/exec`. A resource outside the core group ends in `.GROUP`. */
export type Permission = `${string} ${string}`;

/** Port forwarding and exec need the verb `get`, because a WebSocket is opened with GET. */
export const portForwardPermission: Permission = 'get pods/portforward';
export const execPermission: Permission = 'get pods/exec';

/** How long answers are cached. A denial expires sooner, because a new API server may not have loaded its roles yet. */
const maxAgeMs = { allowed: 600_000, denied: 15_000 };

/** From 1.35, a WebSocket needs the verb `create` as well (Kubernetes changelog, pull request 134577). */
function requiredFor(permission: Permission, version: string): readonly Permission[] {
  const opensWebSocket = permission === portForwardPermission || permission === execPermission;
  const minorVersion = Number(/^v?1\.(\d+)/.exec(version)?.[1]);
  return opensWebSocket && minorVersion >= 35
    ? [permission, `create ${permission.slice('get '.length)}`]
    : [permission];
}

/** Asks the API server what the user may do in the namespace, as `kubectl auth can-i` does. */
export function createPermissions(api: Api, serverVersion: () => string) {
  const answers = new Map<Permission, Promise<boolean>>();

  function ask(permission: Permission): Promise<boolean> {
    const cached = answers.get(permission);
    if (cached !== undefined) return cached;

    const [, verb, resource, subresource, group] = /^(\w+) (\w+)(?:\/(\w+))?(?:\.(.+))?$/.exec(permission) ?? [];
    const resourceAttributes = { namespace: api.target.namespace, verb, resource, subresource, group };
    const path = '/apis/authorization.k8s.io/v1/selfsubjectaccessreviews';
    const body = { spec: { resourceAttributes } };
    const answer = api
      .json<{ status: { allowed: boolean } }>({ method: 'POST', path, body, changesNothing: true })
      .then(({ status }) => status.allowed);
    const forget = () => answers.delete(permission);
    answers.set(permission, answer);
    answer.then((isAllowed) => setTimeout(forget, isAllowed ? maxAgeMs.allowed : maxAgeMs.denied).unref(), forget);
    return answer;
  }

  async function findMissing(wanted: readonly Permission[]): Promise<readonly Permission[]> {
    const needed = wanted.flatMap((permission) => requiredFor(permission, serverVersion()));
    const granted = await Promise.all(needed.map(ask));
    return needed.filter((_, index) => !granted[index]);
  }

  return {
    can: async (permission: Permission): Promise<boolean> => (await findMissing([permission])).length === 0,
    /** Names the permissions that the user lacks, and the shipped role that has them; null if none is missing. */
    async describeMissing(needed: readonly Permission[]): Promise<string | null> {
      const missing = await findMissing(needed);
      if (missing.length === 0) return null;
      const { user, namespace } = api.target;
      return `user "${user.name}" may not ${formatList(missing)} in namespace ${namespace}; bind the role paws-top-drill (paws-top help platforms)`;
    },
  };
}

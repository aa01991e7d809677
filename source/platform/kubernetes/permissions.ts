import { formatList } from '../../base/format.ts';
import type { Api } from './client/api.ts';

/** A verb and a resource, such as `create pods/exec`. A resource outside the core group ends in `.GROUP`. */
export type Permission = `${string} ${string}`;

/** A WebSocket is opened with GET. The shipped roles also have `create`, which newer versions require as well. */
export const portForwardPermission: Permission = 'get pods/portforward';
export const execPermission: Permission = 'get pods/exec';

/** A refusal is short-lived, because an API server that has just started may not have loaded its roles yet. */
const maxAgeMs = { allowed: 600_000, denied: 15_000 };

/** Asks the API server what the user may do in the namespace, as `kubectl auth can-i` does. */
export function createPermissions(api: Api) {
  const answers = new Map<Permission, Promise<boolean>>();

  function can(permission: Permission): Promise<boolean> {
    const known = answers.get(permission);
    if (known !== undefined) return known;
    const [, verb, resource, subresource, group] = /^(\w+) (\w+)(?:\/(\w+))?(?:\.(.+))?$/.exec(permission) ?? [];
    const resourceAttributes = { namespace: api.target.namespace, verb, resource, subresource, group };
    const path = '/apis/authorization.k8s.io/v1/selfsubjectaccessreviews';
    const answer = api
      .json<{ status: { allowed: boolean } }>({ method: 'POST', path, body: { spec: { resourceAttributes } } })
      .then(({ status }) => status.allowed);
    const forget = () => answers.delete(permission);
    answers.set(permission, answer);
    answer.then((isAllowed) => setTimeout(forget, isAllowed ? maxAgeMs.allowed : maxAgeMs.denied).unref(), forget);
    return answer;
  }

  return {
    can,
    /** Names the permissions that the user lacks, and the shipped role that has them; null if none is missing. */
    async describeMissing(needed: readonly Permission[]): Promise<string | null> {
      const granted = await Promise.all(needed.map(can));
      const missing = needed.filter((_, index) => !granted[index]);
      if (missing.length === 0) return null;
      const { user, namespace } = api.target;
      return `user "${user.name}" may not ${formatList(missing)} in namespace ${namespace}; bind the role paws-top-drill (paws-top help kubernetes)`;
    },
  };
}

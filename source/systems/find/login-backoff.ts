/** Pauses a login after the server has rejected it. Each rejection is logged there, and may count towards a lockout. */

import { createHash } from 'node:crypto';
import { sanitizeLine } from '../../base/format.ts';
import type { Credentials } from '../../model/access.ts';
import type { OwnTrouble } from '../../model/drills/outage.ts';
import type { Endpoint } from '../../platform/platform.ts';
import type { ConnectionPurpose } from '../clients/connection-budget.ts';

/**
 * The lengths of the pauses, by the login's *owner*. That is `application` when paws-top tests an application's own
 * login. Each rejection doubles the pause, from `first` to `longest`.
 */
const pausesMs = {
  // The first pause is short, because a new server may still be creating its roles.
  monitor: { first: 2_000, longest: 300_000 },
  application: { first: 60_000, longest: 600_000 },
  // A measurement and an undo are short, and must notice soon that the login works again.
  measurement: { first: 100, longest: 1_000 },
} as const;

export const loginOwnerOf = (purpose: ConnectionPurpose): keyof typeof pausesMs =>
  purpose === 'ledger' || purpose === 'recovery' ? 'measurement' : 'monitor';

/** Marks the errors of paws-top's own logins, so that a measurement does not count them as the service's downtime. */
const troubleCauses = new WeakMap<Error, OwnTrouble['cause']>();

/** Recognises an error that is due to paws-top's own rejected or paused login, rather than to a failure of the service. */
export function findLoginTrouble(error: unknown): OwnTrouble | undefined {
  if (!(error instanceof Error)) return undefined;
  const cause = troubleCauses.get(error);
  return cause && { cause, text: `the server rejected paws-top's login (${sanitizeLine(error.message)})` };
}

/** Copies the server's last error, and marks the copy as caused by our pause rather than by a new attempt. */
function copyAsBackOff(error: Error): Error {
  const copy = Object.assign(new Error(error.message), error, { name: error.name });
  troubleCauses.set(copy, 'back-off');
  return copy;
}

type Rejection = { readonly error: Error; readonly until: number; readonly pauseMs: number };

/** Shared by all connections of this process. */
const rejections = new Map<string, Rejection>();

export type LoginBackoff = {
  /** Returns the server's last error while the login must not be tried. */
  pendingRejection(): Error | null;
  recordRejection(error: Error): void;
  reset(): void;
};

/** Returns the back-off of one login. The password is part of its key, so a corrected password is tried at once. */
export function trackLogin(
  { host, port }: Endpoint,
  { username, password }: Credentials,
  { database = '', owner = 'monitor' }: { readonly database?: string; readonly owner?: keyof typeof pausesMs } = {},
): LoginBackoff {
  const login = JSON.stringify([host, port, username, password, database, owner]);
  const key = `${host} ${port} ${createHash('sha256').update(login).digest('base64')}`;
  const { first, longest } = pausesMs[owner];

  return {
    pendingRejection() {
      const last = rejections.get(key);
      if (last === undefined || performance.now() >= last.until) return null;
      return owner === 'measurement' ? copyAsBackOff(last.error) : last.error;
    },
    recordRejection(error) {
      troubleCauses.set(error, 'credentials');
      const now = performance.now();
      // Forget the rejections whose pause ended long ago, so that the map does not grow.
      for (const [other, { until }] of rejections)
        if (now > until + pausesMs.application.longest) rejections.delete(other);
      const last = rejections.get(key);
      // Connections that were opened together count once.
      if (last !== undefined && now < last.until) return;

      const pauseMs = last === undefined ? first : Math.min(2 * last.pauseMs, longest);
      rejections.set(key, { error, until: now + pauseMs, pauseMs });
    },
    reset: () => void rejections.delete(key),
  };
}

/** Ends the pauses of all logins to one server, because something shows that its passwords or rules have changed. */
export function forgetRejections({ host, port }: Endpoint): void {
  for (const key of rejections.keys()) if (key.startsWith(`${host} ${port} `)) rejections.delete(key);
}

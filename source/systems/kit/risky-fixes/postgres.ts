import { defineRiskyFix } from './risky-fix.ts';

/** Sessions that were seen to hold up others. `kind` tells clients from backups and PostgreSQL's own workers. */
type Sessions = { readonly name: string; readonly kind: string; readonly pids: readonly number[] };

/** More pids would make the statement unreadable, and this many free enough connections to go on. */
const maxListedPids = 20;

function formatCall(name: string, pids: readonly number[]): string {
  if (pids.length === 1) return `select ${name}(${pids[0]})`;
  return `select ${name}(pid) from unnest(array[${pids.slice(0, maxListedPids).join(', ')}]) as pid`;
}

export const postgresRiskyFixes = {
  endSessions: defineRiskyFix<Sessions>({
    // A backup would be lost, and PostgreSQL's own workers start over.
    precondition: ({ kind }) => kind === 'client' || kind === 'monitor',
    advice: ({ pids }) => `Make the client finish, or end its ${pids.length === 1 ? 'session' : 'sessions'}.`,
    cost: 'that rolls back its uncommitted changes',
    command: ({ pids }) => formatCall('pg_terminate_backend', pids),
    otherwise: ({ name }) => `Wait for ${name} to finish`,
  }),

  cancelStatement: defineRiskyFix<Sessions & { readonly blocker: string }>({
    precondition: ({ kind }) => kind === 'client' || kind === 'maintenance',
    advice: ({ name, blocker }) =>
      `Wait for ${blocker} to finish, or cancel ${name === blocker ? 'it' : `the statement of ${name}`}.`,
    cost: 'that rolls back its transaction',
    command: ({ pids }) => formatCall('pg_cancel_backend', pids),
    otherwise: ({ blocker }) => `Wait for ${blocker} to finish`,
  }),
};

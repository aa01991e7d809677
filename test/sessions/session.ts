import { type SessionRow, sessionKeyOf } from '../../source/systems/contract/sessions.ts';

/** Builds an active session on patroni2. */
export function session(id: string, parts: Partial<SessionRow> = {}): SessionRow {
  const member = { system: 'patroni', member: 'patroni2' } as const;
  return {
    ...member,
    isLeader: true,
    role: 'leader',
    port: 50_000,
    ageMs: 3_600_000,
    key: sessionKeyOf(member, id),
    id,
    user: 'app',
    database: 'shop',
    application: 'node-postgres',
    address: '172.20.0.9',
    client: 'backend',
    state: 'active',
    sinceMs: 100,
    waits: null,
    blockedBy: [],
    query: 'select 1',
    ...parts,
  };
}

import type { LedgerConnection, LedgerStore, WriteOutcome } from '../../source/systems/contract/drills/ledger-store.ts';

/** A fake store member: whether it reports being writable, and how it answers writes. Tests may change it while it is in use. */
export type FakeMember = {
  /** `hangs` never settles; an Error refuses the connection. */
  writable: boolean | Error | 'hangs';
  /** How long a connection's first check takes. */
  loginMs?: number;
  warmUp?: () => Promise<void>;
  answers: (id: string) => WriteOutcome | Promise<WriteOutcome>;
  /** The received writes, oldest first, each with the index of its connection. */
  readonly received: { readonly id: string; readonly connection: number }[];
  readonly checks: { count: number };
  readonly connections: { readonly dead: boolean; kill(): void }[];
};

export const acked: WriteOutcome = { outcome: 'acked' };
export const neverAnswers = () => new Promise<WriteOutcome>(() => undefined);

export function fakeMember(writable: FakeMember['writable'], answers: FakeMember['answers'] = () => acked): FakeMember {
  return { writable, answers, received: [], checks: { count: 0 }, connections: [] };
}

/** Creates a store over fake members. It persists nothing. */
export function fakeStore(members: Readonly<Record<string, FakeMember>>, isMultiWriter = false): LedgerStore {
  const nothing = async () => undefined;
  return {
    system: isMultiWriter ? 'etcd' : 'redis',
    isMultiWriter,
    connect(name) {
      const member = members[name];
      if (member === undefined) throw new Error(`no ${name}`);
      return openFakeConnection(member);
    },
    prepare: nothing,
    read: async () => new Set(),
    durability: async () => 'none',
    clean: nothing,
  };
}

function openFakeConnection(member: FakeMember): LedgerConnection {
  let dead = false;
  let isLoggedIn = false;
  const connection = member.connections.length;
  member.connections.push({
    get dead() {
      return dead;
    },
    kill() {
      dead = true;
    },
  });
  return {
    async check() {
      member.checks.count += 1;
      if (member.loginMs !== undefined && !isLoggedIn)
        await new Promise((resolve) => setTimeout(resolve, member.loginMs));
      isLoggedIn = true;
      if (member.writable instanceof Error) throw member.writable;
      if (member.writable === 'hangs') return neverAnswers().then(() => false);
      return member.writable;
    },
    async write(id) {
      member.received.push({ id, connection });
      return member.answers(id);
    },
    warmUp: async () => member.warmUp?.(),
    isDead: () => dead,
    close() {
      dead = true;
    },
  };
}

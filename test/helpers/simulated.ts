import type { Snapshot } from '../../source/model/snapshot.ts';
import { container, healthySnapshot } from './snapshots.ts';

const startedAt = Date.UTC(2026, 0, 15, 0, 0, 0);

/** A deterministic pseudo-random number from 0 to 1, seeded by the arguments. */
const seededRandom = (...numbers: readonly number[]): number => {
  const mixed = numbers.reduce((sum, number) => Math.imul(sum ^ number, 2_654_435_761) ^ (sum >>> 13), 97);
  return (mixed >>> 0) / 2 ** 32;
};

/**
 * Simulates a stack of 13 members plus `more` containers, polled once per second. Metrics vary as under moderate load.
 * The Patroni leader changes every hour, and each hour includes half a minute without a leader.
 */
export function simulatedSnapshot(second: number, more = 0): Snapshot {
  const at = startedAt + second * 1_000;
  const leader = `patroni${(Math.floor(second / 3_600) % 3) + 1}`;
  const isLeaderless = second % 3_600 > 1_800 && second % 3_600 < 1_830;
  const base = healthySnapshot({ at }, { patroniLeader: leader, syncStandbys: [], syncMode: 'off' });
  const added = Array.from({ length: more }, (_, index) => container(`app${index + 1}`, null));
  const read = (owner: number, tookMs: number) => ({
    at: at - Math.floor(90 * seededRandom(second, owner)),
    tookMs: Math.round((tookMs + 3 * seededRandom(owner, second) ** 4) * 100) / 100,
  });
  return {
    ...base,
    containers: [...base.containers, ...added].map((row, owner) => ({
      ...row,
      startedAt: startedAt - 60_000,
      usage: {
        ...row.usage,
        ...read(owner, 1),
        value: {
          cpuPercent: Math.round(100 * (1 + 9 * seededRandom(second, owner, 1) ** 3)) / 100,
          memoryBytes:
            4_096 * Math.round(6_000 + 900 * Math.sin(second / 900 + owner) + 40 * seededRandom(second >> 2, owner)),
          receivedBytesPerSecond: Math.round(1_500 + 4_000 * seededRandom(second, owner, 2)),
          sentBytesPerSecond: Math.round(1_200 + 3_000 * seededRandom(second, owner, 3)),
        },
      },
    })),
    etcd: (base.etcd ?? []).map((row, owner) => ({
      ...row,
      reading: {
        ...row.reading,
        ...read(100 + owner, 0.8),
        value: row.reading.value && {
          ...row.reading.value,
          raftIndex: 18_000 + 3 * second,
          appliedIndex: 18_000 + 3 * second,
          dbBytes: 2_200_000 + 4_096 * (second >> 5),
        },
      },
    })),
    patroni: (base.patroni ?? []).map((row, owner) => ({
      ...row,
      reading: {
        ...row.reading,
        ...read(200 + owner, 3),
        value: row.reading.value && {
          ...row.reading.value,
          ...(isLeaderless ? { role: 'replica', clusterUnlocked: true, streams: [] } : {}),
          receivedLsn: 50_000_000 + 2_400 * second,
          dcsLastSeen: Math.floor(at / 2_000) * 2_000,
        },
      },
      postgres: {
        ...row.postgres,
        ...read(300 + owner, 2),
        value: row.postgres.value && {
          ...row.postgres.value,
          ...(isLeaderless ? { inRecovery: true } : {}),
          tps: Math.round(10 * (20 + 40 * seededRandom(second, owner, 4))) / 10,
          connections: 10 + Math.floor(5 * seededRandom(second >> 4, owner)),
        },
      },
    })),
    redis: (base.redis ?? []).map((row, owner) => ({
      ...row,
      reading: {
        ...row.reading,
        ...read(400 + owner, 0.5),
        value: row.reading.value && {
          ...row.reading.value,
          offset: 902_114 + 700 * second,
          opsPerSecond: Math.floor(80 + 60 * seededRandom(second, owner, 5)),
          memoryBytes: 1_480_000 + Math.floor(9_000 * seededRandom(second, owner, 6)),
          clients: 5 + Math.floor(6 * seededRandom(second >> 3, owner, 7)),
        },
      },
    })),
    sentinel: (base.sentinel ?? []).map((row, owner) => ({
      ...row,
      reading: { ...row.reading, ...read(500 + owner, 0.6) },
    })),
  };
}

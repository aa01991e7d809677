import { expect, test } from 'vitest';
import type { DrillEvidence, UserFault, WriteMeasurement } from '../../../source/drills/judge/evidence.ts';
import { judgeDrill } from '../../../source/drills/judge/judge.ts';
import type { ServerChange } from '../../../source/model/drills/client.ts';

const lane = { sliceMs: 200, fromMs: 0, acked: [], failed: [], indeterminate: [] };
const command = { program: 'aws', exitCode: 0, signal: null, endedMs: 10 };

const measurementOf = (server: ServerChange, lost: number | null = 0): WriteMeasurement => ({
  system: 'redis',
  kind: 'client',
  phases: { detectedMs: null, electedMs: null, writableMs: 20, redundantMs: null },
  outageMs: 60,
  twoPrimariesMs: 0,
  guaranteesNoLoss: false,
  writes: { acked: 100, lost, unexpected: 0, durability: 'asynchronous' },
  isLedgerFull: false,
  client: {
    endpoint: 'cache:6379',
    outages: [],
    totalOutageMs: 0,
    slowPeriods: [],
    reads: { outages: [], lane },
    openConnection: { fate: 'kept', startMs: 0, durationMs: 0, why: null, earlier: [], lane },
    server,
    nameChanges: [],
  },
});

type Case = Partial<DrillEvidence> & Partial<UserFault>;

test.each<[string, Case, string, string[]]>([
  ['no downtime', { limits: { redis: { outageMs: 100, lost: 0 } } }, 'passed', []],
  ['a limit', { limits: { redis: { outageMs: 50 } } }, 'failed', ['drill.limit-downtime']],
  ['no final read', { measurements: [measurementOf('unknown', null)] }, 'inconclusive', ['drill.loss-unknown']],
  ['a timeout', { hasSettled: false }, 'inconclusive', ['drill.not-settled']],
  [
    'a killed command',
    { command: { ...command, exitCode: null, signal: 'SIGKILL' } },
    'failed',
    ['drill.command-failed'],
  ],
  [
    'an interrupted command',
    { stopped: true, command: { ...command, exitCode: 130 } },
    'inconclusive',
    ['drill.stopped'],
  ],
  [
    'a restart instead of a failover',
    { expectsFailover: true, measurements: [measurementOf('restarted')] },
    'inconclusive',
    ['drill.no-failover'],
  ],
  [
    'a failover of one shard',
    { expectsFailover: true, measurements: [measurementOf('stayed'), measurementOf('changed')] },
    'passed',
    [],
  ],
])('%s', (_, changes, verdict, codes) => {
  const fault: UserFault = { kind: 'user', command, hasSettled: true, expectsFailover: false, ...changes };
  const evidence = {
    planned: [],
    stopped: false,
    apps: [],
    limits: {},
    measurements: [measurementOf('stayed')],
    ...changes,
    fault,
  };
  expect(judgeDrill(evidence)).toMatchObject({ verdict, codes });
});

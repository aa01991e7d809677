import { expect, test } from 'vitest';
import type { Finding } from '../../../source/model/finding.ts';
import { createReason } from '../../../source/model/member-reasons.ts';
import type { Snapshot } from '../../../source/model/snapshot.ts';
import { assessSnapshot } from '../../../source/stack/assess.ts';
import { withIgnoredSettings } from '../../../source/stack/causes/explanations.ts';
import type { MemberConfig } from '../../../source/systems/find/discovery-types.ts';
import { findIgnoredBootstrapSettings } from '../../../source/systems/patroni/inspection/bootstrap.ts';
import { healthySnapshot } from '../../helpers/snapshots.ts';

const withParameters = (parameters: object) => ({ ttl: 30, postgresql: { parameters } });

/** Returns the verdict's findings, with a failing client if it has an error. */
function judge(file: object, dynamic: Record<string, unknown>, error?: string): readonly Finding[] {
  const config = { args: ['/etc/patroni.yml'], env: {}, file } as unknown as MemberConfig;
  const notes = findIgnoredBootstrapSettings({ member: 'pg1', scope: 'shop', config, dynamic });
  const failure = createReason('containers.requests-failing', 'degraded', 'web', 'web fails');
  const snapshot = { evidence: { errors: [{ client: 'web', text: error }] } } as unknown as Snapshot;
  return withIgnoredSettings(error === undefined ? notes : [failure, ...notes], snapshot);
}

const judgeParameters = (written: object, running: object, error?: string) =>
  judge({ bootstrap: { dcs: withParameters(written) } }, withParameters(running), error);

test('a setting that was added later is a note', () => {
  expect(judgeParameters({ work_mem: '8MB' }, {})).toMatchObject([
    { code: 'patroni.bootstrap-ignored', level: 'ok', fix: expect.stringContaining('edit-config --pg work_mem=8MB') },
  ]);
});

test.each([
  ['shared_preload_libraries', 'a', undefined, 'a'],
  ['shared_preload_libraries', 'a, b', 'a,c', 'a,c,b'],
  ['shared_preload_libraries', 'a', 'a,c', undefined],
  ['wal_level', 'logical', 'replica', 'logical'],
  ['max_connections', 200, 100, '200'],
  ['max_connections', 100, 200, undefined],
  ['hot_standby', true, 'on', undefined],
])('an error names %s, which is %s in the file and %s in the cluster', (name, written, running, advised) => {
  const findings = judgeParameters({ [name]: written }, running ? { [name]: running } : {}, `check "${name}"`);
  expect(findings).toHaveLength(1);
  expect(/edit-config --pg '?\w+=([^'\n]+)/.exec(findings[0]?.fix ?? '')?.[1]).toBe(advised);
});

test("the fix reaches the client's finding in the whole verdict", () => {
  const file = { bootstrap: { dcs: withParameters({ work_mem: '8MB' }) } };
  const config = { args: [], env: {}, file } as unknown as MemberConfig;
  const notes = findIgnoredBootstrapSettings({ member: 'patroni2', scope: 'shop', config, dynamic: { ttl: 30 } });
  const failure = createReason('containers.requests-failing', 'degraded', 'web', 'web fails');
  const reasons = [{ ...failure, evidence: ['web logs: work_mem is too low'] }, ...notes];
  const { verdict } = assessSnapshot({ ...healthySnapshot(), evidence: { reasons } } as unknown as Snapshot);
  expect(verdict.reasons).toMatchObject([{ member: 'web', fix: expect.stringContaining('--pg work_mem=8MB') }]);
});

test('a value that edit-config may have changed is not mentioned without an error that names it', () => {
  expect(judgeParameters({ max_connections: 200 }, { max_connections: 100 })).toEqual([]);
  const findings = judgeParameters({ max_connections: 200 }, { max_connections: 100 }, 'other');
  expect(findings.map(({ code, fix }) => [code, fix])).toEqual([['containers.requests-failing', undefined]]);
});

test.each([
  ['a promoted standby cluster', { bootstrap: { dcs: { standby_cluster: { host: 'a' } } } }, { ttl: 30 }],
  ['a cluster without its DCS', { bootstrap: { dcs: { ttl: 30 } } }, {}],
  [
    'a local setting',
    { ...withParameters({ ssl: 'on' }), bootstrap: { dcs: withParameters({ ssl: 'on' }) } },
    { ttl: 30 },
  ],
])('%s gets no note', (_, file, dynamic) => {
  expect(judge(file, dynamic)).toEqual([]);
});

test('a value that may hold a password is not printed', () => {
  const findings = judgeParameters({ archive_command: 'push hidden1' }, {});
  expect(findings).toMatchObject([{ code: 'patroni.bootstrap-ignored' }]);
  expect(JSON.stringify(findings)).not.toContain('hidden1');
});

test('the restart is limited to the Citus group of the member', () => {
  const file = { citus: { group: 0 }, bootstrap: { dcs: withParameters({ work_mem: '8MB' }) } };
  expect(judge(file, withParameters({}))[0]?.fix).toMatch(/restart shop --group 0 --pending$/);
});

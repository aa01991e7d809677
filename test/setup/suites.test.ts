import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { parse } from 'yaml';
import { filesOutsideGate, findSuiteOf, isSelected, listLiveFiles, selectSuitesFor, suiteNames } from './suites.ts';

const liveFiles = listLiveFiles();
const select = (name: string) => liveFiles.filter((file) => isSelected(file, [name]));

test('every live file is in exactly one suite, and no suite is empty', () => {
  const suites = [...suiteNames, 'manual'].map(select);
  expect(suites.flat().sort()).toEqual(liveFiles);
  expect(suites).not.toContainEqual([]);
});

test('a new file joins the gate, and one in an unknown folder is an error', () => {
  expect(isSelected('drills/new.integration.test.ts', ['gate'])).toBe(true);
  expect(() => findSuiteOf('unknown/new.compat.test.ts')).toThrow('no suite');
});

test('the files that the gate leaves out exist', () => {
  expect(filesOutsideGate.filter((file) => !liveFiles.includes(file))).toEqual([]);
});

test('the gate includes both live files of npm test', () => {
  expect(select('smoke')).toHaveLength(1);
  expect(select('gate')).toEqual(expect.arrayContaining(select('smoke')));
});

test.each([
  ['etcd, Patroni, PostgreSQL, Redis and Sentinel', 'monitor/probes.e2e'],
  ['HAProxy', 'systems/haproxy/proxy.integration'],
  ['PgBouncer', 'systems/pgbouncer/pooler.integration'],
  ['the faults of containers and networks', 'drills/inject/faults.integration'],
  ['failovers and a switchover', 'drills/drills-failover.e2e'],
  ['imitated failovers', 'drills/imitation/imitation.integration'],
  ['a hanging Redis', 'systems/redis/hang.integration'],
  ['fault commands', 'platform/commands/own-commands.integration'],
  ['the undo after SIGKILL', 'journal/watchdog.integration'],
  ['Kubernetes', 'platform/kubernetes/one-node.integration'],
  ['the installed package', 'package/package.e2e'],
  ['the data of earlier releases', 'package/stored-data.integration'],
])('the gate covers %s', (_, name) => {
  expect(select('gate')).toContain(`${name}.test.ts`);
});

test.each([
  ['source/platform/docker/swarm/task.ts', ['swarm']],
  ['source/platform/kubernetes/pods.ts', ['kubernetes']],
  ['source/manual/quick-start.md', ['package']],
  ['test/systems/versions/redis.compat.test.ts', ['versions']],
  ['test/base/format.test.ts', []],
  ['test/README.md', []],
  ['source/base/errors.ts', suiteNames],
  ['source/new-folder/file.ts', suiteNames],
  ['test/helpers/cli.ts', suiteNames],
  ['package-lock.json', suiteNames],
])('a change to %s selects its suites, or all of them if it is shared', (path, expected) => {
  expect(selectSuitesFor([path])).toEqual(expected);
});

test("GitHub's workflow runs the gate and every suite", () => {
  const workflow = parse(readFileSync(new URL('../../.github/workflows/ci.yml', import.meta.url), 'utf8'));
  expect(workflow.jobs.test.strategy.matrix.suite).toEqual(['gate', ...suiteNames]);
});

import { expect, test } from 'vitest';
import { findOwnContainers, type LiveContainer } from '../../../source/actions/snapshots/halt.ts';
import { createFreeName, createName } from '../../../source/actions/snapshots/names.ts';
import { findMisfit } from '../../../source/actions/snapshots/versions.ts';

const identify = (release: string) => {
  const [product, version = ''] = release.split(' ');
  return { service: 'db', product, versions: [version] };
};

test.each([
  ['redis 7.0.15', 10, 'redis 8.12.0', true],
  ['redis 8.12.0', 17, 'redis 8.8.1', false],
  ['redis 8.10.0', 15, 'redis 8.12.0', true],
  ['redis 8.4.0', 12, 'redis 7.4.2', true],
  ['redis 7.4.2', 12, 'redis 7.2.5', false],
  ['redis 7.2.5', 11, 'valkey 9.0.0', true],
  ['redis 7.4.2', 12, 'valkey 9.0.0', false],
  ['valkey 8.1.0', 11, 'redis 7.2.5', true],
  ['valkey 9.0.0', 80, 'valkey 8.1.0', false],
  ['valkey 9.0.0', 80, 'redis 8.12.0', false],
  ['redis 9.2.0', 25, 'redis 9.0.0', false],
  ['redis 9.2.0', 25, 'redis 9.4.0', true],
  ['mysql 8.4', 0, 'mysql 8.0', false],
  ['mysql 8.0', 0, 'mysql 8.4', true],
  ['mysql 8.4', 0, 'mysql 9.7', true],
  ['mysql 8.0', 0, 'mysql 9.7', false],
  ['mysql 8.4', 0, 'mariadb 11.8.2', false],
  ['mariadb 10.11.9', 0, 'mariadb 11.8.2', true],
  ['mariadb 11.8.2', 0, 'mariadb 11.4.5', false],
  ['mongo 7.0', 0, 'mongo 8.0', false],
  ['elasticsearch 8.15.0', 0, 'elasticsearch 8.11.0', false],
])('the files of %s (RDB %i) in %s: %s', (then, rdb, now, fits) => {
  const formats = { postgres: [], rdb: rdb === 0 ? [] : [rdb] };
  expect(findMisfit(identify(then), formats, identify(now)) === null).toBe(fits);
});

test('a snapshot that has only the major version is judged by its files', () => {
  const then = { service: 'db', versions: ['8'] };
  expect(findMisfit(then, { postgres: [], rdb: [17] }, identify('redis 8'))).toBeNull();
  expect(findMisfit(then, { postgres: [], rdb: [17] }, identify('redis 8.8.0'))).toMatch(/version 17 of the RDB/);
  expect(findMisfit({ ...then, versions: [] }, { postgres: [16], rdb: [] }, identify('postgres 16.4'))).toBeNull();
  expect(findMisfit({ ...then, versions: [] }, { postgres: [16], rdb: [] }, identify('postgres 17'))).toMatch(/16/);
});

test('two automatic snapshots of one second get different names', () => {
  const taken = [-1_000, 0, 1_000, 2_000].map((ms) => ({ name: createName('x', new Date(Date.now() + ms)) }));
  expect(taken.map(({ name }) => name)).not.toContain(createFreeName('x', taken));
});

test("a dev container in its database's network is not taken for the database", () => {
  const id = 'a'.repeat(64);
  const describe = (name: string, container: object, destination: string, server?: object) =>
    ({ name, server, details: { container, mounts: [{ destination }] } }) as unknown as LiveContainer;
  const containers = [
    describe('db', { id }, '/data', {}),
    describe('dev', { id: 'b', network: `container:${id}` }, '/workspace'),
    describe('worker', { id: 'c', network: `container:${id}` }, '/uploads'),
  ];
  const table = `1 2 8:1 /containers/${id}/hostname /etc/hostname rw\n3 2 8:1 /home/shop /workspace rw`;
  expect(findOwnContainers(containers, table).map(({ name }) => name)).toEqual(['dev']);
  expect(findOwnContainers(containers, '')).toEqual([]);
});

import { expect, test } from 'vitest';
import { findDataFate, findDetachedData, findFateAtNextStart, hasNoVolume } from '../../source/guard/fate.ts';
import { toMemberData } from '../../source/guard/storage.ts';
import type { ContainerChange, MemberData } from '../../source/model/guard.ts';
import type { ContainerStorage, StorageArea } from '../../source/platform/storage.ts';
import type { DataLocation } from '../../source/systems/contract/data-rules.ts';

const lasting = (path: string): StorageArea => ({ path, description: 'a volume', lostOn: [] });
const volatile = (path: string): StorageArea => ({ path, description: 'a tmpfs', lostOn: ['remove'] });
const uncertain = (path: string): StorageArea => ({ ...lasting(path), uncertainOn: ['remove'] });
const toStorage = (...areas: StorageArea[]): ContainerStorage => ({ areas, isRemovedOnStop: false, unit: '' });

const lostFiles = { outcome: 'lost', keepsFiles: false };
const inData = { directories: ['/data'] };
const anywhere = { directories: null };

test.each<[string, DataLocation, ContainerStorage | null, object]>([
  ['unknown mounts', inData, null, { outcome: 'unknown' }],
  ['no area', inData, toStorage(), { outcome: 'kept' }],
  ['a volatile area', inData, toStorage(volatile('/data')), lostFiles],
  ['an uncertain area', inData, toStorage(uncertain('/data')), { outcome: 'unknown' }],
  ['no persistence', { ...inData, saves: 'never' }, toStorage(lasting('/data')), { outcome: 'lost', keepsFiles: true }],
  ['no persistence and no volume', { ...inData, saves: 'never' }, toStorage(volatile('/')), lostFiles],
  ['no directory, and no volume', anywhere, toStorage(volatile('/')), lostFiles],
  ['no directory, and a suspect area', anywhere, toStorage(lasting('/'), volatile('/data')), lostFiles],
  ['no directory, and an uncertain area', anywhere, toStorage(lasting('/'), uncertain('/a')), { outcome: 'unknown' }],
])('the fate of data with %s', (_, location, storage, expected) => {
  expect(findDataFate(location, storage, 'remove')).toMatchObject(expected);
});

test('a mount of configuration, certificates or scripts is no volume for data', () => {
  const others = [
    '/etc',
    '/etc/a',
    '/docker-entrypoint-initdb.d',
    '/a/cert',
    '/a/certs/b',
    '/a/conf',
    '/a/config',
    '/a.yml',
    '/a.yaml',
  ];
  const volumes = ['/srv', '/srv/etc', '/etcd', '/a/certsx', '/a.yml/b', '/usr/data', '/usr/var/lib/a'];
  const isVolume = (path: string): boolean => !hasNoVolume(toStorage(volatile('/'), lasting(path)));
  expect([...others, ...volumes].filter(isVolume)).toEqual(volumes);
});

const known = toMemberData({ directories: ['/srv/db/data', '/wal'] }, toStorage(lasting('/srv/db'), lasting('/wal')));
const unlocated = toMemberData(anywhere, null);
const remount = (path: string, from: string | null = 'a') => ({ remounts: [{ path, from, to: 'b' }] });
const moveTo = (to: string) => ({ move: { from: null, to } });

test.each<[Partial<ContainerChange>, MemberData | undefined, boolean]>([
  [remount('/srv/db'), known, true],
  [remount('/srv'), known, false],
  [remount('/srv/db/other'), known, false],
  [remount('/data'), undefined, true],
  [remount('/data'), unlocated, true],
  [remount('/data', null), undefined, false],
  [remount('/app'), undefined, false],
  [moveTo('/srv/db/data'), known, false],
  [moveTo('/a'), undefined, true],
  [moveTo('/a'), unlocated, true],
  [moveTo('/a'), { ...known, places: [] }, true],
])('whether a replacement with %j misses the data: %#', (change, data, isDetached) => {
  expect(findDetachedData(change, data) !== null).toBe(isDetached);
});

const log = 'appendonlydir/appendonly.aof';
const elsewhere = { outcome: 'lost', why: 'elsewhere', keepsFiles: false } as const;
const loads = (name: string, ...files: string[]) => ({
  files,
  areFilesCertain: true,
  nextFile: { name, isCertain: true },
});

test.each<[string, Partial<ContainerChange>, Partial<MemberData>, object]>([
  ['another snapshot', {}, loads('b.rdb', 'a.rdb'), { outcome: 'lost', keepsFiles: true }],
  ['another snapshot after a removal', { disruption: 'remove' }, loads('b.rdb', 'a.rdb'), { outcome: 'unknown' }],
  ['a first log after a removal', { disruption: 'remove' }, loads(log, 'a.rdb'), { outcome: 'lost' }],
  ['another log after a removal', { disruption: 'remove' }, loads(log, 'a.rdb', 'old/a.aof'), { outcome: 'unknown' }],
  ['a file, while none is known', {}, { nextFile: { name: 'a.rdb', isCertain: true } }, { outcome: 'kept' }],
  [
    'another directory and an uncertain file',
    {},
    { ...loads('b.rdb', 'a.rdb'), areFilesCertain: false, nextStart: elsewhere },
    elsewhere,
  ],
  ['another directory that the replacement overrides', moveTo('/a'), { nextStart: elsewhere }, { outcome: 'kept' }],
])('a start that would load %s', (_, change, data, expected) => {
  expect(
    findFateAtNextStart({ container: 'db', disruption: 'restart', ...change }, { ...known, ...data }),
  ).toMatchObject(expected);
});

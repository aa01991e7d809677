import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import type { RunSubprocess } from '../../../source/base/process/run.ts';
import { listDeclaredMembers } from '../../../source/changes/profile/declared-members.ts';
import { servicesInProfile } from '../../../source/platform/compose/compose-file.ts';
import { listProjectVolumes } from '../../../source/platform/docker/cli-queries.ts';
import {
  parsePatroniStoredState,
  requiredPatroniMembers,
} from '../../../source/systems/patroni/dcs/etcd/stored-state.ts';
import {
  parseSavedSentinelState,
  readSavedSentinelStates,
  requiredRedisServicesByRole,
  requiredRedisServicesBySavedState,
} from '../../../source/systems/redis/last-master.ts';
import { parseComposeFile } from '../../helpers/compose-file.ts';
import { errorWith } from '../../platform/error-with.ts';

const shipped = parseComposeFile(readFileSync(join(import.meta.dirname, '../../../compose/compose.yaml'), 'utf8'), {});
if (shipped === null) throw new Error('the shipped compose file is invalid');
const file = shipped;
const keys = file.services.flatMap(({ volumes }) => volumes.map(({ name }) => name));
const rosterWithout = (...gone: string[]) =>
  listDeclaredMembers(
    { file },
    servicesInProfile(file, 'minimal'),
    new Map(keys.filter((key) => !gone.includes(key)).map((key) => [key, `paws_${key}`])),
  );
const roster = rosterWithout();
const past = (sync: object | string, others: { leader?: string; history?: string } = {}) =>
  parsePatroniStoredState({ leader: '', history: '', sync: JSON.stringify(sync), ...others });

test('if no member of the profile may lead, the last leader is needed, or its standby if the leader’s data is gone', () => {
  const both = past({ leader: 'patroni3', quorum: 0, sync_standby: 'patroni2' });
  expect(requiredPatroniMembers(both, roster)).toEqual({
    services: ['patroni3'],
    why: expect.stringContaining('patroni3 and patroni2'),
  });
  expect(requiredPatroniMembers(both, rosterWithout('patroni3')).services).toEqual(['patroni2']);
});

test('no extra service is needed if a member of the profile was the leader or a sync standby', () => {
  expect(requiredPatroniMembers(past({ leader: 'patroni1', sync_standby: null }), roster)).toEqual({
    services: [],
    why: null,
  });
  expect(
    requiredPatroniMembers(past({ leader: 'patroni3', sync_standby: 'patroni2,patroni1' }), roster).services,
  ).toEqual([]);
});

test('a former leader in the profile does not count if it has lost its data', () => {
  const { services } = requiredPatroniMembers(
    past({ leader: 'patroni1', sync_standby: 'patroni2' }),
    rosterWithout('patroni1'),
  );
  expect(services).toEqual(['patroni2']);
});

test('if all eligible leaders have lost their data, no extra service starts and the remedy is shown', () => {
  const { services, why } = requiredPatroniMembers(
    past({ leader: 'patroni3', sync_standby: null }),
    rosterWithout('patroni3'),
  );
  expect(services).toEqual([]);
  expect(why).toMatch(/patroni3.* data /);
  expect(why).toContain('--candidate patroni1');
});

test('with quorum commit one standby alone is not enough', () => {
  const quorum = past({ leader: 'patroni3', quorum: 1, sync_standby: 'patroni1,patroni2' });
  expect(requiredPatroniMembers(quorum, roster).services).toEqual(['patroni3', 'patroni2']);
});

test('without synchronous mode the last leader is needed, found by leader key or history; if unknown, all members are', () => {
  const history = '[[1,67417136,"no recovery target specified","2026-11-24T00:39:34+00:00","patroni2"]]';
  expect(requiredPatroniMembers(past({ leader: null, sync_standby: null }, { history }), roster).services).toEqual([
    'patroni2',
  ]);
  expect(requiredPatroniMembers(past('', { history, leader: 'patroni3' }), roster).services).toEqual(['patroni3']);
  expect(requiredPatroniMembers(past('', { leader: 'patroni1' }), roster).services).toEqual([]);
  expect(requiredPatroniMembers(past(''), roster).services).toEqual(['patroni2', 'patroni3']);
  expect(requiredPatroniMembers(past(''), rosterWithout('patroni2', 'patroni3'))).toEqual({ services: [], why: null });
});

const view = (host: string, epoch: number) => {
  const state = parseSavedSentinelState(`sentinel monitor paws ${host} 6379 2\nsentinel config-epoch paws ${epoch}\n`);
  if (state === null) throw new Error('the Sentinel state has no master');
  return state;
};
const redisServicesOutsideProfile = ['redis2', 'redis3', 'sentinel1', 'sentinel2', 'sentinel3'];

test('the Sentinel with the newest epoch wins over one that missed the failover', () => {
  const views = [view('172.28.3.1', 0), view('172.28.3.3', 2), view('172.28.3.2', 1)];
  expect(requiredRedisServicesBySavedState(views, roster)).toEqual({
    services: redisServicesOutsideProfile,
    why: expect.stringContaining('redis3'),
  });
  expect(requiredRedisServicesBySavedState([view('172.28.3.1', 3), view('172.28.3.3', 2)], roster)).toEqual({
    services: [],
    why: null,
  });
});

test('Sentinels that name no master or an unknown one leave the decision to the running nodes’ roles', () => {
  expect(requiredRedisServicesBySavedState([], roster)).toBeNull();
  expect(requiredRedisServicesBySavedState([view('10.0.0.9', 4)], roster)).toBeNull();
  expect(parseSavedSentinelState('port 26379\n')).toBeNull();
  expect(view('redis3', 0)).toEqual({ master: 'redis3', epoch: 0 });
});

test('a replica whose master is outside the profile needs the other nodes; a master needs none', () => {
  expect(requiredRedisServicesByRole(['172.28.3.3'], roster)?.services).toEqual(redisServicesOutsideProfile);
  expect(requiredRedisServicesByRole([null], roster)?.services).toEqual([]);
});

test('nothing is decided if no Redis node answers', () => {
  expect(requiredRedisServicesByRole([], roster)).toBeNull();
});

test('if the last master’s data is gone, no outdated node replaces it automatically', () => {
  const { services, why } = requiredRedisServicesByRole(['172.28.3.3'], rosterWithout('redis3')) ?? {};
  expect(services).toEqual([]);
  expect(why).toMatch(/redis3.* data /);
});

test('a failure to list volumes is an error, not an empty list', async () => {
  const run: RunSubprocess = async () => ({ exitCode: 1, stdout: '', stderr: 'no such engine' });
  await expect(listProjectVolumes(run, 'paws')).rejects.toThrow(
    errorWith('rejected.command-failed', /volume ls.*no such engine/),
  );
});

test('the Sentinels’ saved state is read from their volumes, read-only and without network', async () => {
  const ran: string[][] = [];
  const answer = (host: string, epoch: number) =>
    `sentinel monitor paws ${host} 6379 2\nsentinel config-epoch paws ${epoch}\n`;
  const run: RunSubprocess = async (argv) => {
    ran.push([...argv]);
    const listed = 'sentinel1 paws_sentinel1\nsentinel2 paws_sentinel2\n';
    const stdout = argv[0] === 'volume' ? listed : `\n${answer('172.28.3.1', 1)}\n${answer('172.28.3.3', 2)}`;
    return { exitCode: 0, stdout, stderr: '' };
  };
  const sentinels = file.services.filter(({ name }) => name.startsWith('sentinel'));
  const views = await readSavedSentinelStates(run, sentinels, await listProjectVolumes(run, 'paws'));
  expect(views).toEqual([
    { master: '172.28.3.1', epoch: 1 },
    { master: '172.28.3.3', epoch: 2 },
  ]);
  const [, , reading = []] = ran;
  expect(reading.filter((argument) => argument.startsWith('paws_'))).toEqual([
    'paws_sentinel1:/sentinels/paws_sentinel1:ro',
    'paws_sentinel2:/sentinels/paws_sentinel2:ro',
  ]);
  expect(reading).toContain('none');
});

test('missing or unreadable Sentinel volumes yield no state', async () => {
  const sentinels = file.services.filter(({ name }) => name.startsWith('sentinel'));
  const failing: RunSubprocess = async () => ({ exitCode: 125, stdout: '', stderr: 'no such image' });
  expect(await readSavedSentinelStates(failing, sentinels, new Map())).toEqual([]);
  expect(await readSavedSentinelStates(failing, sentinels, new Map([['sentinel1', 'paws_sentinel1']]))).toEqual([]);
});

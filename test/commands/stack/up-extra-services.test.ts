import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, expect, test } from 'vitest';
import type { RunSubprocess } from '../../../source/base/process/run.ts';
import { findExtraServices } from '../../../source/changes/profile/extra-services.ts';
import { loadComposeProject } from '../../../source/platform/compose/compose.ts';
import { servicesInProfile } from '../../../source/platform/compose/compose-file.ts';
import { details, fakeEngine } from '../../helpers/fake-engine.ts';
import { createTestFolder } from '../../helpers/temporary-folder.ts';

const service = (role: string, at: string, profiles: string) =>
  `{ image: redis, profiles: [${profiles}], labels: { paws-top.system: ${role} }, volumes: ['${at}:/data'], hostname: ${at} }`;
const yaml = `
services:
  one: ${service('redis', 'one', 'small, large')}
  two: ${service('redis', 'two', 'large')}
  guard: ${service('sentinel', 'guard', 'large')}
`;

let folder: string;
beforeEach(() => {
  folder = createTestFolder();
  writeFileSync(join(folder, 'compose.yaml'), yaml);
});

/** Computes the extra services for the small profile, given Sentinel's saved master, the volumes and running services. */
async function neededBeforeStart(master: string, volumes: readonly string[], running: readonly string[] = []) {
  const ran: string[] = [];
  const cli: RunSubprocess = async ([verb = '', ...rest]) => {
    ran.push(verb);
    const views = `\nsentinel monitor theirs ${master} 6379 1\nsentinel config-epoch theirs 4\n`;
    const listed = volumes.map((name) => `${name} theirs_${name}\n`).join('');
    return { exitCode: 0, stdout: verb === 'volume' ? listed : rest.includes('redis') ? views : '', stderr: '' };
  };
  const project = await loadComposeProject({
    project: 'paws',
    composeFile: join(folder, 'compose.yaml'),
    env: {},
  });
  const engine = await fakeEngine(running.map((name) => details(name))).connect();
  const services = servicesInProfile(project.file, 'small');
  const { services: needed, notes } = await findExtraServices({
    engine: { platform: engine, cli },
    project,
    services,
    asksMembers: false,
  });
  return { needed, notes, ran };
}

test('a master outside the profile is also started, with its Sentinels, and a note explains why', async () => {
  const { needed, notes } = await neededBeforeStart('two', ['one', 'two', 'guard']);
  expect(needed).toEqual(['two', 'guard']);
  expect(notes).toEqual([expect.stringMatching(/master is two\b.* two and guard\b/)]);
});

test('required members that already run are not started again', async () => {
  expect((await neededBeforeStart('two', ['one', 'two', 'guard'], ['two'])).needed).toEqual(['guard']);
});

test('a Redis that runs without its Sentinels is not assumed to be the master', async () => {
  expect((await neededBeforeStart('two', ['one', 'two', 'guard'], ['one'])).needed).toEqual(['two', 'guard']);
});

test('the saved configuration is not read when the Sentinels are running', async () => {
  const { needed, ran } = await neededBeforeStart('two', ['one', 'two', 'guard'], ['one', 'two', 'guard']);
  expect(needed).toEqual([]);
  expect(ran).not.toContain('run');
});

test('no extra members are needed if the master is in the profile or no other member has data', async () => {
  expect((await neededBeforeStart('one', ['one', 'two', 'guard'])).needed).toEqual([]);
  const { needed, ran } = await neededBeforeStart('two', ['one']);
  expect(needed).toEqual([]);
  expect(new Set(ran)).toEqual(new Set(['volume']));
});

/** Edits that leave something behind: a deleted service, and a setting that existing data ignores. */
import { expect, test } from 'vitest';
import { withActions } from '../../helpers/action-driver.ts';
import { reserveAddresses } from '../../helpers/addresses.ts';
import { expectChange, projectOf } from './expect-change.ts';
import { created, removed, server } from './own-project.ts';
import { database, sql } from './shop.ts';

test('a renamed database gets the port and the data of its orphan only with --remove-orphans', async () => {
  const { firstPort } = await reserveAddresses();
  const db = { ...(await database()), ports: [`127.0.0.1:${firstPort}:5432`] };
  const project = projectOf({ 'compose.yaml': { services: { old: db }, volumes: { data: null } } });
  await project.compose('up -d --wait');
  await project.exec('old', 'psql', '-U', 'postgres', '-c', 'CREATE TABLE orders AS SELECT 42 AS id');

  project.write('compose.yaml', { services: { db }, volumes: { data: null } });
  expect(await expectChange(project, 'up . --yes', {}, 1)).toContain('--remove-orphans');
  const { choices } = await withActions(({ preview }) => preview('stack.apply'), project.name);
  expect(choices.map(({ id }) => id)).toContain('remove-orphans');
  await expectChange(project, 'up . --remove-orphans', {}, 64);
  await expectChange(project, 'up . --remove-orphans --yes', { 'old-1': removed, 'db-1': created });
  expect(await sql(project, 'TABLE orders')).toBe('42');
});

test('nothing is replaced while an orphan has a port that its successor needs', async () => {
  const mail = { ...server, ports: [`127.0.0.1:${(await reserveAddresses()).firstPort}:1025`] };
  const project = projectOf({ 'compose.yaml': { services: { web: server, mailhog: mail } } });
  await project.compose('up -d');
  project.write('compose.yaml', { services: { web: { ...server, depends_on: ['mailpit'] }, mailpit: mail } });
  expect(await expectChange(project, 'up . --yes', {}, 1)).toMatch(/mailhog.*no longer define.*--remove-orphans/s);
});

test('an orphan whose data would go with it is not removed', async () => {
  const project = projectOf({
    'compose.yaml': { services: { web: server, db: { ...(await database()), volumes: [] } } },
  });
  await project.compose('up -d --wait');
  await sql(project, 'CREATE TABLE orders AS SELECT 42 AS id');
  project.write('compose.yaml', { services: { web: server } });
  expect(await expectChange(project, 'up . --remove-orphans --yes', {}, 1)).toContain('--allow-data-loss');
});

test('the plan warns of a new password for existing data, also after down, and only then', async () => {
  const web = { ...server, environment: { POSTGRES_PASSWORD: 'example' } };
  const project = projectOf({ 'compose.yaml': { services: { db: await database(), web }, volumes: { data: null } } });
  const plan = () => expectChange(project, 'up . --dry-run', {});
  await expectChange(project, 'up .', { 'db-1': created, 'web-1': created });

  project.edit('compose.yaml', 'example', 'hush-hush');
  const output = await plan();
  expect(output.match(/edit of \w+ has no effect on the data/g)).toEqual([
    'edit of POSTGRES_PASSWORD has no effect on the data',
  ]);
  expect(output).not.toContain('hush');
  await project.compose('down');
  expect(await plan()).toContain('has no effect');
  await project.compose('down --volumes');
  expect(await plan()).not.toContain('has no effect');
});

/** Profiles that are alternatives, because their services have the same port or the same container name. */
import { expect, test } from 'vitest';
import { freePort } from '../../helpers/programs.ts';
import { expectChange, projectOf } from '../compose/expect-change.ts';
import { created, removed, server, variable } from '../compose/own-project.ts';

test('a service makes way for one that needs its port, and comes back if that one fails', async () => {
  const shared = {
    ...server,
    ports: [`127.0.0.1:${await freePort()}:80`],
    environment: { FLAG: variable('FLAG:-off') },
  };
  const services = {
    one: { ...shared, profiles: ['a'] },
    two: { ...shared, profiles: ['b'] },
    broken: { ...shared, profiles: ['c'], command: 'false' },
  };
  const project = projectOf({ 'compose.yaml': { services: { ...services, base: server } } });
  await project.compose('up -d');
  const first = await project.paws('profile a --yes', { FLAG: 'on' });
  expect(first.code, first.stderr).toBe(0);

  await expectChange(project, 'profile --add b --yes', {}, 1);
  await expectChange(project, 'profile b --yes', { 'one-1': removed, 'two-1': created });
  const events = { 'two-1': 'create destroy kill start', 'broken-1': 'create destroy start' };
  await expectChange(project, 'profile c --yes', events, 1);
  expect(await project.variablesOf('two')).toContain('FLAG=on');
  await expectChange(project, 'up .', {});
  expect(await project.running()).toEqual(['base-1', 'two-1']);
});

test('a service makes way for one that needs its container name', async () => {
  const project = projectOf({});
  const shared = { ...server, container_name: `${project.name}-app` };
  const services = { one: { ...shared, profiles: ['a'] }, two: { ...shared, profiles: ['b'] } };
  project.write('compose.yaml', { services });
  await project.compose('--profile a up -d');
  await expectChange(project, 'profile b --yes', { app: 'create destroy kill start' });
  expect((await project.compose('--profile b ps --services')).stdout).toBe('two');
});

test('up with a profile makes way too, and brings the old service back after a failure', async () => {
  const shared = { ...server, ports: [`127.0.0.1:${await freePort()}:80`] };
  const services = {
    one: { ...shared, profiles: ['a'] },
    two: { ...shared, profiles: ['b'] },
    broken: { ...shared, profiles: ['c'], command: 'false' },
  };
  const project = projectOf({ 'compose.yaml': { services } });
  await project.compose('--profile a up -d');
  await expectChange(project, `up b --project ${project.name} --yes`, { 'one-1': removed, 'two-1': created });
  const events = { 'two-1': 'create destroy kill start', 'broken-1': 'create destroy start' };
  await expectChange(project, `up c --project ${project.name} --yes`, events, 1);
  expect(await project.running()).toEqual(['two-1']);
});

test('a profile that only starts services needs no consent, but its removal does', async () => {
  const project = projectOf({
    'compose.yaml': { services: { web: server, tool: { ...server, profiles: ['tools'] } } },
  });
  await project.compose('up -d');
  expect(await project.paws('profile --add tools')).toMatchObject({ code: 0 });
  await expectChange(project, 'profile --remove tools', {}, 64);
  expect(await project.running()).toEqual(['tool-1', 'web-1']);
});

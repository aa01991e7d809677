/** Profiles that are alternatives, because their services have the same port or the same container name. */
import { expect, test } from 'vitest';
import { freePort } from '../../helpers/programs.ts';
import { expectChange, projectOf } from '../project/expect-change.ts';
import { created, removed, server, variable } from '../project/own-project.ts';

/** Nobody expects such a command to open its port, so no start waits for that. */
const idle = { image: server.image, command: 'sleep infinity', init: true };

test('a service makes way for one that needs its port, and comes back if that one fails', async () => {
  const shared = { ...idle, ports: [`127.0.0.1:${await freePort()}:80`], environment: { FLAG: variable('FLAG:-off') } };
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

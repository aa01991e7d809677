/** An unchanged plan is never refused as changed, in whatever order the engine and Compose answer. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { createProject, type OwnProject, server } from '../changes/compose/own-project.ts';
import { openControllers } from '../commands/target/checkouts.ts';
import { resolveImage } from '../platform/images/stand-ins.ts';
import { runsLongScenarios } from '../setup/long-scenarios.ts';

const rounds = runsLongScenarios() ? 20 : 2;
const timeout = 1_200_000;
let shop: OwnProject;

beforeAll(async () => {
  const names = ['web', 'worker', 'mailer', 'search'];
  const toService = (name: string) => ({
    ...server,
    volumes: [`./${name}/source:/source`, `./${name}/uploads:/uploads`, `${name}:/data`],
    networks: ['front', 'back'],
    extra_hosts: ['a:192.0.2.1', 'b:192.0.2.2', 'c:192.0.2.3'],
  });
  const image = await resolveImage('postgres:17');
  const db = { image, environment: { POSTGRES_PASSWORD: 'example' }, volumes: ['db:/var/lib/postgresql/data'] };
  const services = Object.fromEntries(names.map((name) => [name, toService(name)]));
  shop = createProject({
    'compose.yaml': {
      services: { ...services, db, tool: { ...server, profiles: ['tools'] } },
      volumes: Object.fromEntries([...names, 'db'].map((name) => [name, {}])),
      networks: { front: {}, back: {} },
    },
    ...Object.fromEntries(names.flatMap((name) => ['source', 'uploads'].map((part) => [`${name}/${part}/file`, '']))),
  });
  expect(await shop.paws('up --yes')).toMatchObject({ code: 0 });
  expect(await shop.paws('snapshot save first --yes')).toMatchObject({ code: 0 });
});
afterAll(() => shop.remove());

test(`${rounds} restores in a row run as they were confirmed`, { timeout }, async () => {
  const screen = await openControllers(shop.folder);
  const entry = screen.findEntry('stack.snapshots');
  for (let round = 0; round < rounds; round += 1) {
    const preview = await screen.preview(entry, 'restore:first');
    const { stage, result } = await screen.confirm(entry, preview, 'restore:first');
    expect(stage, result ?? '').toBe('done');
  }
});

test(`every dialog has the same plan ${rounds} times`, { timeout }, async () => {
  shop.edit('compose.yaml', '192.0.2.3', '192.0.2.4');
  const screen = await openControllers(shop.folder);
  await screen.actions.refresh();
  await expect.poll(() => screen.state().report.postgres?.leader).toBe('db');

  const entries = screen
    .listEntries()
    .filter(({ action, target }) => action.unavailable(target, screen.state()) === null && action.prompt === null)
    .filter(({ target }) => target.container === null || ['web', 'db'].includes(target.name));
  expect(entries.map(({ action }) => action.id)).toEqual(
    expect.arrayContaining(['stack.apply', 'stack.down', 'profile.tools', 'container.recreate', 'container.remove']),
  );
  for (const { action, target } of entries) {
    // The controller compares the plans as usual, but nothing is run. The list of snapshots only leads to other dialogs.
    const entry = { action: { ...action, run: async () => 'confirmed' }, target };
    const input = action.id === 'stack.snapshots' ? 'second' : '';
    const preview = await screen.preview(entry, input);
    if (preview.refused !== null) continue;
    for (let round = 0; round < rounds; round += 1)
      expect((await screen.confirm(entry, preview, input)).result, `${action.id} ${target.name}`).toBe('confirmed');
  }
});

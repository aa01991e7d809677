/** The advice about a clash or a leftover container is followed as it is printed. */
import { readFileSync } from 'node:fs';
import { basename } from 'node:path';
import { expect, test } from 'vitest';
import type { Report } from '../../../source/model/report.ts';
import { reserveAddresses } from '../../helpers/addresses.ts';
import { expectChange, projectOf } from './expect-change.ts';
import { created, removed, replaced, server, variable } from './own-project.ts';

test('a second worktree runs beside the first once it has followed the advice', async () => {
  const { firstPort } = await reserveAddresses();
  const first = projectOf({});
  const { name } = first;
  const web = { ...server, container_name: `${name}-fixed`, ports: [`${variable('WEB_PORT')}:80`] };
  const files = {
    'compose.yaml': { name, services: { web } },
    'compose.override.yaml': { networks: { default: { name: `${name}-net` } } },
    '.env': `WEB_PORT=127.0.0.1:${firstPort}\n`,
  };
  for (const [file, content] of Object.entries(files)) first.write(file, content);
  const second = projectOf(files);
  await first.compose('up -d');

  const refusal = await expectChange(second, 'up .', {}, 1);
  for (const shared of [`${name}-net in ${second.folder}/compose.override.yaml`, `${name}-fixed`, `port ${firstPort}`])
    expect(refusal).toContain(shared);

  const renamed = `COMPOSE_PROJECT_NAME=${second.name}\n`;
  second.write('.env', renamed + readFileSync(`${second.folder}/.env`, 'utf8'));
  const plan = await expectChange(second, 'up .', {}, 1);
  const [, setting, envFile = ''] = /set (WEB_PORT=\S+) in (\S+)/.exec(plan) ?? [];
  const [, nameFile = ''] = /container_name in (\S+)/.exec(plan) ?? [];
  const [, networkFile = ''] = /network's name in (\S+)\./.exec(plan) ?? [];
  second.write(basename(envFile), `${renamed}${setting}\n`);
  second.edit(basename(nameFile), `${name}-fixed`, `${second.name}-web-1`);
  second.edit(basename(networkFile), `${name}-net`, `${second.name}-net`);
  expect(await expectChange(second, 'up .', { 'web-1': created })).not.toContain('Warning');
});

test('the command in the note about a deleted service clears that note', async () => {
  const project = projectOf({ 'compose.yaml': { services: { web: server, old: server } } });
  project.write('.paws-top.yaml', { project: project.name });
  await project.compose('up -d');
  project.write('compose.yaml', { services: { web: server } });
  async function readNotes(): Promise<readonly string[]> {
    const { verdict }: Report = JSON.parse((await project.paws('status --json')).stdout);
    return verdict.reasons.filter(({ code }) => code === 'containers.differs-from-file').map(({ text }) => text);
  }

  const [, command] = /`paws-top (.+)`/.exec((await readNotes()).join()) ?? [];
  await expectChange(project, `${command} --yes`, { 'old-1': removed });
  expect(await readNotes()).toEqual([]);
});

test('the command in the note about an edited service starts no service that was left off', async () => {
  const project = projectOf({ 'compose.yaml': { services: { web: server, off: server } } });
  await project.compose('up -d web');
  project.write('compose.yaml', { services: { web: { ...server, environment: { EDITED: '1' } }, off: server } });
  const { verdict }: Report = JSON.parse((await project.paws('status --json')).stdout);
  const note = verdict.reasons.find(({ code }) => code === 'containers.differs-from-file');
  await expectChange(project, `${/`paws-top (.+)`/.exec(note?.text ?? '')?.[1]} --yes`, { 'web-1': replaced });
});

test('up fails if every service has a profile that is off, and says how to switch one on', async () => {
  const project = projectOf({ 'compose.yaml': { services: { web: { ...server, profiles: ['frontend'] } } } });
  project.write('.paws-top.yaml', { project: project.name });
  const refusal = await expectChange(project, 'up .', {}, 1);
  expect(refusal).toContain('frontend');
  const [, command] = /`paws-top (.+) NAME`/.exec(refusal) ?? [];
  await expectChange(project, `${command} frontend --yes`, { 'web-1': created });
  await expectChange(project, 'up .', {});
});

test('a port that one variable sets on both sides, in an override, moves only on the host', async () => {
  const { firstPort } = await reserveAddresses();
  const side = variable(`DB_PORT:-${firstPort}`);
  const holder = projectOf({ 'compose.yaml': { services: { db: { ...server, ports: [`${firstPort}:80`] } } } });
  const project = projectOf({
    'compose.yaml': { services: { db: server } },
    'compose.override.yaml': { services: { db: { ports: [`${side}:${side}`] } } },
  });
  await holder.compose('up -d');

  const refusal = await expectChange(project, 'up .', {}, 1);
  const [, hostPort, port, file = ''] = /publish (\d+):(\d+) instead in (\S+\.yaml)/.exec(refusal) ?? [];
  project.edit(basename(file), `${side}:${side}`, `${hostPort}:${port}`);
  await expectChange(project, 'up . --dry-run', {});
  await project.compose('up -d');
  expect((await project.compose(`port db ${firstPort}`)).stdout).toMatch(new RegExp(`:${hostPort}$`));
});

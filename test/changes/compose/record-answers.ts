/** Records what the installed Compose answers in each situation of plan.test.ts: `node record-answers.ts NAME`. */

import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { planProjectChange } from '../../../source/changes/compose/plan.ts';
import { createDryRun, prepareChange } from '../../../source/changes/compose/prepare.ts';
import type { DryRunAnswer } from '../../../source/changes/compose/preview.ts';
import type { ProjectRequest } from '../../../source/changes/compose/types.ts';
import { openProjectEngine } from '../../../source/platform/compose/project/config.ts';
import { findComposeProject } from '../../../source/platform/compose/project/find.ts';
import { connectPlatform } from '../../../source/platform/connect.ts';
import { after, createProject, job, server } from './own-project.ts';

const services = {
  db: { ...server, volumes: ['data:/data'] },
  migrate: { ...job, depends_on: ['db'] },
  worker: { ...server, ...after('migrate') },
  web: {
    ...server,
    depends_on: { worker: { condition: 'service_started' }, mysql: { condition: 'service_started', required: false } },
  },
  mysql: { ...server, profiles: ['mysql'] },
};
const shop = createProject({ 'compose.yaml': { services, volumes: { data: null } } });
const env = { ...process.env, XDG_STATE_HOME: join(shop.folder, 'state') };
const platform = await connectPlatform({ host: null, env });
const engine = openProjectEngine(platform, { env, mayFetch: false });
const lines: string[] = [];

async function record(situation: string, request: ProjectRequest, override: object = { services: {} }): Promise<void> {
  shop.write('compose.override.yaml', override);
  const project = await findComposeProject({
    project: shop.name,
    folder: shop.folder,
    containers: await platform.list(),
    env,
  });
  const { facts: ordered, inputs } = await prepareChange(engine, project, request);
  // The project has no members to order.
  const { order: _, ...facts } = ordered;
  const dryRun = createDryRun(engine, inputs);
  const answers: Record<string, DryRunAnswer> = {};
  await planProjectChange(facts, request, async (call) => {
    const answer = await dryRun(call);
    answers[[...call.args, ...call.services].join(' ')] = answer;
    return answer;
  });
  lines.push(
    JSON.stringify({ situation, request, facts, answers })
      .replaceAll(shop.folder, '/shop')
      .replaceAll(shop.name, 'shop'),
  );
}

const start = { services: null, starts: 'all', replaces: 'none' } as const;
const apply = { services: null, starts: 'new', replaces: 'changed' } as const;
const recreate = (service: string) => ({ services: [service], starts: 'all', replaces: 'all' }) as const;
const editedDatabase = { services: { db: { environment: { MODE: 'new' } } } };
try {
  await record('first start', start);
  await shop.compose('up -d --scale worker=2');
  await record('nothing to apply', apply);
  await record('scaled dependency', recreate('web'));
  await record('scaled service', recreate('worker'));
  await record('edited dependency', recreate('web'), editedDatabase);
  await record('edited variable', apply, editedDatabase);
  await record('renamed volume', apply, { volumes: { data: { name: 'other' } } });
  await record('edited network', recreate('web'), {
    networks: { default: { driver_opts: { 'com.docker.network.driver.mtu': '1400' } } },
  });
  await shop.compose('rm --stop --force web');
  await shop.compose('stop db');
  await record('stopped and removed', start);
} finally {
  await shop.remove();
  platform.close();
}

const folder = join(import.meta.dirname, '../../fixtures/compose');
mkdirSync(folder, { recursive: true });
writeFileSync(join(folder, `${process.argv[2]}.jsonl`), `${lines.join('\n')}\n`);

/** Scenes on a Compose project without replicas: single.yaml. */

import { join } from 'node:path';
import type { Stage } from '../../demo/stage.ts';
import { ensureDebianPackages, freePort } from '../../helpers/programs.ts';
import { resolveImage } from '../../platform/images/stand-ins.ts';
import { takePicture } from '../pictures.ts';
import { assertUnusedProject, type Defer, defineSet } from '../scene-set.ts';
import { openShell, type Shell } from '../shell.ts';
import { excerpt, field, formatConsole } from '../transcripts.ts';

export const project = 'showtime';

export async function startProject(defer: Defer): Promise<Shell> {
  await assertUnusedProject(project);
  await ensureDebianPackages('postgresql-15');
  const shell = openShell(defer, {
    POSTGRES_IMAGE: await resolveImage('postgres:17'),
    REDIS_IMAGE: await resolveImage('redis:7.4'),
    POSTGRES_PORT: String(await freePort()),
  });
  const { run } = shell;
  await run(`cp -R "$(npm root --global)/paws-top/compose/tutorial" ${project} && cd ${project}`);
  await run(`cp '${join(import.meta.dirname, 'single.yaml')}' compose.yaml && cp orders.fixed.js orders.js`);
  await run(`cp '${import.meta.dirname}'/*.mjs .`);
  await run(`echo 'project: ${project}' > .paws-top.yaml && npm install`);
  defer(() => run('docker compose --profile jobs down --remove-orphans --volumes --rmi local --timeout 0'));
  await run('docker compose up --detach --build && paws-top status --wait && eval "$(paws-top env)"');
  await run(`psql -c "CREATE TABLE stock (id, count) AS SELECT 1, 5"`);
  return shell;
}

/** Places an order and reads it back in each of these seconds. */
export async function placeOrders({ watch }: Stage, seconds: number): Promise<void> {
  for (let order = 0; order < seconds; order++) {
    const url = `http://127.0.0.1:3220/orders/A${1041 + order}`;
    await fetch(url, { method: 'POST' });
    await fetch(url);
    await watch(1);
  }
}

async function withServices({ run }: Shell, services: string, scene: () => Promise<string>): Promise<string> {
  await run(`docker compose up --detach ${services}`);
  try {
    return await scene();
  } finally {
    await run(`docker compose rm --stop --force --volumes ${services}`);
  }
}

export const single = defineSet(startProject, {
  'own-stack': async ({ run }) => formatConsole(await run('paws-top status')),

  async 'own-project'({ run }) {
    await run("echo 'services: { web: { environment: { LOG_LEVEL: debug } } }' > compose.override.yaml");
    try {
      return formatConsole(
        excerpt(await run('paws-top up . --build --service web --yes'), /^plan\n.*\n.*/m, /^.*web replaced.*/m),
      );
    } finally {
      await run('rm compose.override.yaml && docker compose up --detach && paws-top status --wait');
    }
  },

  'log-view': (shell) =>
    takePicture(shell, {
      name: 'log-view',
      project,
      rows: 20,
      description: 'After l, the log view follows PostgreSQL. A search with / highlights the word "database".',
      async play({ press, type, watch }) {
        await press('8', /PostgreSQL/);
        await watch(2);
        await press('l', /Logs ── /);
        await press('/', /Esc/);
        await type('database');
        await press('Enter', /[1-9]\d* match/);
        await watch(2);
      },
    }),

  async request(shell) {
    await shell.run(`cp '${join(import.meta.dirname, 'checkout.yaml')}' compose.override.yaml`);
    try {
      return await withServices(shell, 'shop stock', () =>
        takePicture(shell, {
          name: 'request',
          project,
          rows: 15,
          description:
            'After e and i, the log has only the failed request: shop asks stock to reserve 50 items, PostgreSQL rejects the update, and shop answers 502.',
          async play({ press, waitFor }) {
            await shell.run('paws-top status --wait');
            await press('l', /Logs ── all/);
            for (const count of [2, 1, 50, 3])
              await fetch(`http://127.0.0.1:3221/checkout?count=${count}`, { method: 'POST' });
            await waitFor(/count=3 201/);
            await press('e', /paused/);
            await press('i', /Logs ── request .* 6 entries \(/s);
          },
        }),
      );
    } finally {
      await shell.run('rm compose.override.yaml');
    }
  },

  overview: (shell) =>
    withServices(shell, 'reports', () =>
      takePicture(shell, {
        name: 'overview',
        project,
        rows: 32,
        description:
          'The screen lists every service with its ports and links, then the log and recent errors. One service queries a column that does not exist.',
        async play(stage) {
          await stage.waitFor(/does not exist/, 60_000);
          await placeOrders(stage, 15);
        },
      }),
    ),

  sessions: (shell) =>
    withServices(shell, 'import worker reports', () =>
      takePicture(shell, {
        name: 'sessions',
        project,
        rows: 20,
        description:
          'After Q, a session that is idle in a transaction is listed first, with the UPDATE that it blocks below it.',
        async play({ press, watch }) {
          await watch(8);
          await press('Q', /idle in/);
          await watch(3);
        },
      }),
    ),

  snapshots: async ({ run }) =>
    formatConsole(
      excerpt(await run('paws-top snapshot save before-migration --yes'), /^.*saved the snapshot.*/m),
      await run("psql -c 'drop table stock'"),
      excerpt(await run('paws-top snapshot restore before-migration --yes'), /^.*restored.*/m),
      await run("psql -Atc 'select count from stock'"),
    ),

  async testing({ run }) {
    const request = "curl -s -w 'HTTP %{http_code} after %{time_total} s\\n' -X POST localhost:3220/orders/A1";
    return formatConsole(await run(`paws-top break pause postgres.primary --yes -- \\\n  ${request}`));
  },

  async troubleshooting({ run }) {
    await run('docker compose exec cache redis-cli config set maxmemory 100kb');
    try {
      return formatConsole(excerpt(await run('paws-top status', 2), /^DOWN.*/m, field('down'), field('fix')));
    } finally {
      await run('docker compose exec cache redis-cli config set maxmemory 0');
    }
  },

  async alerts({ run }) {
    const receiver = await run(`export PAWS_NOTIFY_COMMAND='printf "%s\\n" "$PAWS_TITLE" "$PAWS_TEXT" >> alerts.txt'`);
    const sender = await run('paws-top metrics --notify command --listen none > metrics.log 2>&1 &');
    try {
      await run('timeout 60 sh -c "until [ -s metrics.log ]; do sleep 1; done"');
      const fault = await run(`docker kill ${project}-cache-1`);
      await run('timeout 90 sh -c "until [ -s alerts.txt ]; do sleep 1; done"');
      return formatConsole(receiver, sender, fault, await run('cat alerts.txt'));
    } finally {
      await run('kill $!; docker compose start cache');
    }
  },
});

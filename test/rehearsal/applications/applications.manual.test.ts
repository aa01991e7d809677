/** Rehearses unmodified applications without a read, and checks each verdict in the database. Needs root and micromamba. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import type { TrialResult } from '../../../source/model/drills/rehearsal.ts';
import { type PostgresServer, startPostgres } from '../../helpers/postgres-server.ts';
import { cli } from '../../helpers/pty.ts';
import { rehearsalTimeoutMs, rehearseApplication } from './application.ts';
import { installDjango } from './django.ts';
import { installGitea } from './gitea.ts';
import { installMiniflux } from './miniflux.ts';

const onlyWrites = ['--only', 'writes'];
const onlyCuts = ['--only', 'cut-before,answer-lost'];
const machines = [
  { cores: 'all cores', launcher: [process.execPath, cli] },
  { cores: 'one core', launcher: ['taskset', '-c', '0', process.execPath, cli] },
] as const;

const listFailures = (trials: readonly TrialResult[]): readonly string[] =>
  trials
    .filter(({ verdict }) => verdict === 'failed')
    .map(({ outcome, kind, statement }) => `${outcome} ${kind} ${statement?.text}`);

let postgres: PostgresServer;
beforeEach(async () => {
  postgres = await startPostgres();
});
afterEach(() => postgres?.stop());

describe.each(machines)('on $cores', { timeout: rehearsalTimeoutMs }, ({ launcher }) => {
  test('Gitea leaves a repository without its Git folder, and drops an activity row', async () => {
    const gitea = await installGitea(postgres);
    const { trials, why } = await rehearseApplication(gitea, [...gitea.createRepository, ...onlyWrites], launcher);
    expect(listFailures(trials), why).toEqual([
      'partial answer-lost COMMIT',
      expect.stringMatching(/^dropped cut-before INSERT INTO "action"/),
      expect.stringMatching(/^dropped answer-lost INSERT INTO "action"/),
      'dropped cut-before COMMIT',
    ]);

    const withoutActivity = 'select name from repository where id not in (select repo_id from action)';
    const repositories = await postgres.query(withoutActivity, 'gitea');
    const hasFolder = repositories.map(({ name }) => existsSync(join(gitea.gitFolder, `${name}.git`)));
    expect(hasFolder).toContain(false);
    expect(hasFolder).toContain(true);
  });

  test('Gitea counts a download twice', async () => {
    const gitea = await installGitea(postgres);
    const { trials, why } = await rehearseApplication(gitea, [...gitea.download, ...onlyWrites], launcher);
    expect(listFailures(trials), why).toEqual([expect.stringMatching(/^repeated answer-lost UPDATE "attachment"/)]);
  });

  test('Miniflux passes its cuts, and every user is complete', async () => {
    const { code, why } = await rehearseApplication(await installMiniflux(postgres), onlyCuts, launcher);
    expect(code, why).toBe(0);

    const rowsPerUser = `select distinct
      (select count(*)::int from categories where user_id = users.id) as categories,
      (select count(*)::int from integrations where user_id = users.id) as integrations from users`;
    expect(await postgres.query(rowsPerUser, 'miniflux')).toEqual([{ categories: 1, integrations: 1 }]);
  });

  test("Django's admin passes its cuts, and every group is complete", async () => {
    const { code, why } = await rehearseApplication(await installDjango(postgres), onlyCuts, launcher);
    expect(code, why).toBe(0);

    const rowsPerGroup = `select distinct
      (select count(*)::int from auth_group_permissions where group_id = auth_group.id) as permissions,
      (select count(*)::int from django_admin_log where object_repr = name) as entries from auth_group`;
    expect(await postgres.query(rowsPerGroup, 'django')).toEqual([{ permissions: 2, entries: 1 }]);
  });
});

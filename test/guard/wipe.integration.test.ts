import { expect, test } from 'vitest';
import { loadActionCatalogue } from '../../source/actions/catalogue.ts';
import { withActionDependencies } from '../helpers/action-dependencies.ts';
import { etcdService, foreignStackForFile, patroniFile } from '../helpers/foreign-stack.ts';

const project = 'foreign-wipe';
const service = (name: string): string =>
  `  ${name}: { image: paws-top/patroni, init: true, entrypoint: [patroni, /db.yml], volumes: ["./${name}.yml:/db.yml:ro"] }`;
const config = (name: string): string =>
  `${patroniFile({ name, restapi: ', listen: "0.0.0.0:8008"' })}  pg_hba: [local all all trust, host all all all md5, host replication all all md5]\n`;

const stack = foreignStackForFile(project, {
  'compose.yaml': `services:${etcdService}\n${service('pg1')}\n${service('pg2')}`,
  'pg1.yml': config('pg1'),
  'pg2.yml': config('pg2'),
});

const psql = (sql: string): string => `psql -h /tmp -U postgres -c "${sql}"`;
const editHba = (edit: string): string =>
  `sed -i '${edit}' /tmp/postgres/pg_hba.conf; ${psql('select pg_reload_conf()')}`;
const obstacles = [
  { cause: /pg_hba/, apply: editHba('1i host replication all all reject'), undo: editHba('1d') },
  {
    cause: /password/,
    apply: psql("alter role rep password 'other'"),
    undo: psql("alter role rep password 'hidden2'"),
  },
  { cause: /REPLICATION/, apply: psql('alter role rep noreplication'), undo: psql('alter role rep replication') },
  {
    cause: /max_replication_slots/,
    apply: psql(`select pg_create_physical_replication_slot('spare' || n) from generate_series(
      1 + (select count(*) from pg_replication_slots), current_setting('max_replication_slots')::int) as n`),
    undo: psql("select pg_drop_replication_slot(slot_name) from pg_replication_slots where slot_name like 'spare%'"),
  },
  // A sparse file takes no space, but pg_basebackup would write all of it.
  { cause: /room for/, apply: 'truncate -s 8T /tmp/postgres/base/1/large', undo: 'rm /tmp/postgres/base/1/large' },
];

test('a replica is reinitialised only if it could copy the leader again', async () => {
  const { patroni } = await stack.waitForReport(
    (report) => report.patroni?.members.some(({ state }) => state === 'streaming') === true,
  );
  const leader = patroni?.leader ?? '';
  const name = leader === 'pg1' ? 'pg2' : 'pg1';
  const action = (await loadActionCatalogue()).find(({ id }) => id === 'patroni.reinitialise');

  await withActionDependencies(async (dependencies) => {
    const stackState = await dependencies.waitUntil(({ report }) => report.patroni?.leader === leader, {
      timeoutMs: 30_000,
      what: 'the leader is known',
    });
    const targets = [{ name, system: 'patroni', member: name, container: `${project}-${name}-1` } as const];
    const context = {
      targets,
      input: '',
      stackState,
      dependencies,
      choice: 'go+allow-data-loss',
      log: () => {},
      signal: new AbortController().signal,
    };

    // Patroni would drop the slots that it does not know.
    await stack.compose(
      'exec',
      '-T',
      leader,
      'patronictl',
      '-c',
      '/db.yml',
      'edit-config',
      '--force',
      '--set',
      'ignore_slots=[{type: physical}]',
    );
    for (const { cause, apply, undo } of obstacles) {
      await stack.compose('exec', '-T', leader, 'sh', '-c', apply);
      expect((await action?.preview(context))?.refused).toMatch(cause);
      await expect(action?.run(context)).rejects.toMatchObject({ code: 'precondition.action-refused' });
      await stack.compose('exec', '-T', leader, 'sh', '-c', undo);
    }
    const preview = await action?.preview(context);
    expect(preview?.refused).toBeNull();
    expect(preview?.effects.join()).not.toMatch(/unknown whether/);
    expect(preview?.choices[0]?.id).toBe('go');

    // Without df, the size of the disk cannot be read.
    await stack.compose('exec', '-T', '--user', 'root', name, 'sh', '-c', 'rm "$(command -v df)"');
    const ids = (await action?.preview(context))?.choices.map(({ id }) => id) ?? [];
    expect(ids.slice(0, 2)).toEqual(['leave', 'go+allow-data-loss']);
    expect(ids).not.toContain('go');
    await expect(action?.run({ ...context, choice: 'go' })).rejects.toThrow('the disk has room');
  }, project);
});

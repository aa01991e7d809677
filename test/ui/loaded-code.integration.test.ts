import { readFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import type { Metafile } from 'esbuild';
import { expect, onTestFinished, test } from 'vitest';
import { postgresPassword, startPostgres } from '../helpers/postgres-server.ts';
import { cli, openTerminal } from '../helpers/pty.ts';

const loadRecorder = `
import { appendFileSync } from 'node:fs';
import { registerHooks } from 'node:module';
registerHooks({
  load(url, context, next) {
    appendFileSync(process.env.LOADED_URLS, url + '\\n');
    return next(url, context);
  },
});`;

/** Returns the source files of the chunks that the recorder has listed. */
function readLoadedSources(path: string): readonly string[] {
  const [{ outputs }]: [Metafile] = JSON.parse(readFileSync(join(dirname(cli), 'metafiles.json'), 'utf8'));
  const urls = readFileSync(path, 'utf8').split('\n');
  return urls.flatMap((url) => Object.keys(outputs[`dist/bundle/${basename(url)}`]?.inputs ?? {}));
}

const relayCode = /\/(attach|relay|rehearsal|rehearse|trace)\/(?!declaration)/;
const otherSystemsCode =
  /systems\/(etcd|patroni|redis|haproxy|pgbouncer)\/(.+\/)?(actions|operations|drills|predict|topology|probes?)\b/;
const otherLibraries = /node_modules\/(yaml|ioredis|etcd3|dockerode|zod|execa)\//;

test('the screen on one PostgreSQL loads no relay and no actions of other systems, and layers only on use', async () => {
  const server = await startPostgres();
  onTestFinished(server.stop);
  const path = join(server.folder, 'loaded-urls');
  const address = `postgres://postgres@127.0.0.1:${server.port}/postgres`;
  const terminal = openTerminal({
    command: process.execPath,
    args: ['--import', `data:text/javascript,${encodeURIComponent(loadRecorder)}`, cli, address],
    env: { PGPASSWORD: postgresPassword, XDG_STATE_HOME: server.folder, LOADED_URLS: path },
  });
  onTestFinished(async () => void (await terminal.close()));
  const listLoaded = (pattern: RegExp) => readLoadedSources(path).filter((file) => pattern.test(file));

  await terminal.waitFor(/primary +running/, 60_000);
  await expect
    .poll(() => listLoaded(/postgres\/(operations|inspection\/standalone|clients\/queries)\.ts/))
    .toHaveLength(3);
  expect(listLoaded(otherSystemsCode)).toEqual([]);
  expect(listLoaded(otherLibraries)).toEqual([]);
  expect(listLoaded(/OpenLayer/)).toEqual([]);
  // The first declares the keys. The statements pane groups SQL with the second.
  expect(listLoaded(relayCode)).toEqual(['source/ui/trace/feature.ts', 'source/systems/postgres/relay/shape.ts']);

  terminal.press('x');
  await terminal.waitFor(/back ?up/i, 30_000);
  expect(listLoaded(/OpenLayer/)).toHaveLength(1);
  expect(listLoaded(/rehearsal\/(attach|relay)\/|trace\/effects/)).toEqual([]);
});

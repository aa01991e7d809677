/** A Redis that starts with `appendonly yes` ignores its snapshot. */
import { randomBytes } from 'node:crypto';
import { rmSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { createProject, type OwnProject } from '../changes/compose/own-project.ts';
import { withActions } from '../helpers/action-driver.ts';
import { resolveImage } from '../platform/images/stand-ins.ts';

const image = await resolveImage('redis:7.4');
const byOption = { image, command: 'redis-server --appendonly no' };
const byFile = { image, command: 'redis-server /etc/own.conf', volumes: ['data:/data', './own.conf:/etc/own.conf'] };

function define(service: object): OwnProject {
  const project = createProject({
    'compose.yaml': { services: { store: { volumes: ['data:/data'], ...service } }, volumes: { data: null } },
    'own.conf': 'appendonly no\n',
    Dockerfile: `FROM ${image}\nCOPY own.conf /etc/\nCMD ["redis-server", "/etc/own.conf"]\n`,
  });
  onTestFinished(project.remove, 60_000);
  return project;
}

const send = (project: OwnProject, ...words: string[]) => project.exec('store', 'redis-cli', ...words);

async function start(project: OwnProject): Promise<OwnProject> {
  await project.compose('up -d');
  await expect.poll(() => send(project, 'ping'), { timeout: 30_000 }).toBe('PONG');
  return project;
}

async function startWithKey(service: object): Promise<OwnProject> {
  const project = await start(define(service));
  await send(project, 'set', 'order', '42');
  return project;
}

function setAppendOnly(project: OwnProject, value: 'yes' | 'no'): void {
  const previous = value === 'yes' ? 'no' : 'yes';
  for (const file of ['compose.yaml', 'own.conf']) project.edit(file, `appendonly ${previous}`, `appendonly ${value}`);
}

async function enableLog(project: OwnProject): Promise<void> {
  await send(project, 'config', 'set', 'appendonly', 'yes');
  await expect
    .poll(() => send(project, 'info'), { timeout: 30_000 })
    .toMatch(/aof_rewrite_in_progress:0\s+aof_rewrite_scheduled:0/);
}

/** The engine reports the times of files in seconds. */
const ageLog = (project: OwnProject) => project.exec('store', 'sh', '-c', 'touch -d @1000000000 appendonlydir/*');

async function expectRefusal(project: OwnProject, line = 'up . --yes'): Promise<void> {
  const { result, events } = await project.watch(() => project.paws(line));
  expect(result).toMatchObject({ code: 1, stderr: expect.stringContaining('--allow-data-loss') });
  expect(Object.keys(events)).not.toContain('store-1');
}

async function expectQuietStart(project: OwnProject, order: string): Promise<void> {
  const { code, stderr } = await project.paws('up . --yes');
  expect(code, stderr).toBe(0);
  expect(stderr).not.toContain('cannot tell');
  expect(await send(project, 'get', 'order')).toBe(order);
}

test('a restart or a start without a plan needs consent', async () => {
  const project = await startWithKey(byFile);
  const attempt = (id: string, how: object = { on: 'store' }) => withActions(({ act }) => act(id, how), project.name);
  async function expectQuestion(id: string, how?: object): Promise<void> {
    const { choices } = (await attempt(id, how)).preview;
    expect(
      choices.map((choice) => choice.id),
      id,
    ).toEqual([
      'leave',
      expect.stringMatching(/\+allow-data-loss$/),
      expect.stringContaining('+allow-data-loss+after-snapshot'),
    ]);
  }

  setAppendOnly(project, 'yes');
  await expectQuestion('container.restart');
  await project.compose('stop');
  await expectQuestion('container.start');
  rmSync(`${project.folder}/compose.yaml`);
  await expectQuestion('stack.up', {});
  expect(await project.running()).toEqual([]);

  project.write('own.conf', 'appendonly no\n');
  expect((await attempt('container.start')).progress.stage).toBe('done');
  expect(await send(project, 'get', 'order')).toBe('42');
});

test.each(['ps', 'down'])('a file in a built image is checked after the build, following compose %s', async (line) => {
  const project = await startWithKey({ build: '.' });
  await project.compose(line);
  setAppendOnly(project, 'yes');
  await expectRefusal(project, 'up . --yes --build');
  setAppendOnly(project, 'no');
  expect(await project.paws('up . --yes --build')).toMatchObject({ code: 0 });
  expect(await send(project, 'get', 'order')).toBe('42');
});

test('a doubt that remains after the build needs consent, and an option of the server rules it out', async () => {
  const command = "sh -c 'echo protected-mode no > /tmp/own.conf && exec redis-server /tmp/own.conf --appendonly no'";
  const project = await startWithKey({ build: '.', command });
  await project.compose('down');
  setAppendOnly(project, 'yes');
  await expectRefusal(project, 'up . --yes --build');
  project.edit('compose.yaml', '--appendonly yes', '--port 6379');
  await expectRefusal(project);
  project.edit('compose.yaml', '--port 6379', '--appendonly no');
  await expectQuietStart(project, '42');
});

test('a file in a volume is checked, and consent lets the server start empty', async () => {
  const project = await startWithKey(byOption);
  await project.exec('store', 'sh', '-c', 'echo appendonly yes > own.conf');
  await project.compose('down');
  project.edit('compose.yaml', '--appendonly no', '/data/own.conf');
  await expectRefusal(project);
  expect(await project.paws('up . --yes --allow-data-loss')).toMatchObject({ code: 0 });
  expect(await send(project, 'dbsize')).toBe('0');
});

test('keys behind a large function library count', async () => {
  const project = await startWithKey(byOption);
  // Compressed code could happen to look like the beginning of a database.
  await send(project, 'config', 'set', 'rdbcompression', 'no');
  const code = `redis.register_function('f', function() return '${randomBytes(60_000).toString('hex')}' end)`;
  expect(await send(project, 'function', 'load', `#!lua name=large\n${code}`)).toBe('large');
  await project.compose('down');
  setAppendOnly(project, 'yes');
  await expectRefusal(project);
});

const writeEveryType = `for _, size in ipairs({1, 600}) do for i = 1, size do
  local key = ARGV[1] .. size
  redis.call('incrby', key .. 'counter', -i)
  redis.call('set', key .. 'number', -i * 1000)
  redis.call('append', size, 'x')
  redis.call('rpush', key .. 'list', i)
  redis.call('sadd', key .. 'numbers', i)
  redis.call('sadd', key .. 'set', 'm' .. i)
  redis.call('hset', key .. 'hash', i, i * 1000)
  redis.call('zadd', key .. 'sorted', i, i)
  redis.call('setex', string.rep(key, 9), 900, string.rep('x', i))
end end`;

test('an append-only file that is older than the snapshot needs consent only if it lacks keys', async () => {
  const project = await startWithKey(byOption);
  await send(project, 'eval', writeEveryType, '0', 'base');
  await enableLog(project);
  await send(project, 'eval', writeEveryType, '0', 'later');
  await send(project, 'save');
  await ageLog(project);
  // Redis 8 would update the manifest in a clean shutdown.
  await project.compose('kill');
  await project.compose('down');
  setAppendOnly(project, 'yes');
  await expectQuietStart(project, '42');

  setAppendOnly(project, 'no');
  await start(project);
  await ageLog(project);
  // The last database is saved last.
  await send(project, '-n', '15', 'set', 'invoice', '1');
  await project.compose('down');
  setAppendOnly(project, 'yes');
  await expectRefusal(project);
});

test('a write that only the snapshot has, and that changes no key name, is saved before the start', async () => {
  const project = await startWithKey({ image, command: 'redis-server --appendonly yes' });
  await send(project, 'incr', 'order');
  setAppendOnly(project, 'no');
  await start(project);
  await ageLog(project);
  await send(project, 'incr', 'order');
  await project.compose('down');
  setAppendOnly(project, 'yes');

  const { code, stderr } = await project.paws('up .');
  expect(code, stderr).toBe(0);
  expect(await send(project, 'get', 'order')).toBe('43');
  const [restore = ''] = /snapshot restore before-load-\S+/.exec(stderr) ?? [];
  expect(await project.paws(`${restore} --yes`)).toMatchObject({ code: 0 });
  setAppendOnly(project, 'no');
  await expectQuietStart(project, '44');
});

test('down remembers whether the last run wrote an append-only file that is too long to compare', async () => {
  const project = await startWithKey({ image, command: 'redis-server --appendonly yes' });
  await send(project, 'eval', "redis.call('set', 'long', string.rep('x', 9e6))", '0');
  async function takeDown(): Promise<void> {
    expect(await project.paws('down . --yes')).toMatchObject({ code: 0 });
    // Only Redis 8 writes the manifest in a shutdown.
    await project.compose('run --rm store find appendonlydir -exec touch -d @1000000000 {} +');
  }
  await takeDown();
  await expectQuietStart(project, '42');

  setAppendOnly(project, 'no');
  await start(project);
  await send(project, 'set', 'order', '43');
  await takeDown();
  setAppendOnly(project, 'yes');
  await expectRefusal(project);

  // A copy would give the old file a new time.
  await project.compose('run --rm store find appendonlydir -exec touch {} +');
  expect((await project.paws('up . --dry-run')).stderr).toContain('cannot tell');
});

test("a new volume for the append-only file does not hide the snapshot's keys", async () => {
  const project = await startWithKey({ ...byOption, volumes: ['data:/data', './log:/data/appendonlydir'] });
  await project.compose('down');
  project.edit('compose.yaml', './log', './new-log');
  setAppendOnly(project, 'yes');
  await expectRefusal(project);
});

test('a stopped server may get appendonly if it is empty', async () => {
  const project = await start(define(byOption));
  await project.compose('stop');
  setAppendOnly(project, 'yes');
  await expectQuietStart(project, '');
});

test('a stopped server may get appendonly only if its last run wrote that file', async () => {
  const project = await startWithKey(byOption);
  await enableLog(project);
  await project.compose('stop');
  setAppendOnly(project, 'yes');
  await expectQuietStart(project, '42');

  setAppendOnly(project, 'no');
  await start(project);
  await ageLog(project);
  await send(project, 'set', 'order', '43');
  await project.compose('stop');
  setAppendOnly(project, 'yes');
  await expectRefusal(project);
  await project.compose('down');
  await expectRefusal(project);
});

test.each(['data', './data'])('the first start on %s, which does not exist yet, gets no warning', async (source) => {
  const project = define({ ...byOption, volumes: [`${source}:/data`] });
  setAppendOnly(project, 'yes');
  expect(await project.paws('up . --dry-run')).toMatchObject({
    code: 0,
    stderr: expect.not.stringContaining('cannot tell'),
  });
});

test('the first start of a built server gets no warning', async () => {
  await expectQuietStart(define({ build: '.', command: 'redis-server' }), '');
});

test('an old snapshot with a new modification time does not outrank the append-only file', async () => {
  const project = await startWithKey({ image, command: "redis-server --appendonly no --save ''" });
  await send(project, 'save');
  await send(project, 'set', 'order', '43');
  await enableLog(project);
  await project.exec('store', 'touch', '-d', 'tomorrow', 'dump.rdb');
  await project.compose('down');
  setAppendOnly(project, 'yes');
  await expectQuietStart(project, '43');
});

test('a Redis below a shell is stopped only with consent, because it would not save', async () => {
  const project = await startWithKey({ image, command: ['sh', '-c', 'redis-server --protected-mode no; echo ended'] });
  for (const line of ['stop --yes', 'restart store --yes', 'down --yes'])
    expect(await project.paws(line)).toMatchObject({
      code: 1,
      stderr: expect.stringMatching(/below a shell.*`exec`/s),
    });

  await send(project, 'save');
  project.edit('compose.yaml', 'redis-server', 'exec redis-server');
  expect(await project.paws('up --yes --allow-data-loss')).toMatchObject({ code: 0 });
  await send(project, 'incr', 'order');
  expect(await project.paws('restart store --yes')).toMatchObject({ code: 0 });
  expect(await send(project, 'get', 'order')).toBe('43');
});

/** A project's model comes from the installed Compose. No container is started. */
import { globSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { createSubprocessRunner, type RunSubprocess } from '../../../source/base/process/run.ts';
import { loadComposeProject } from '../../../source/platform/compose/compose.ts';
import { findComposeFiles } from '../../../source/platform/compose/compose-files.ts';
import { variable } from '../../changes/compose/own-project.ts';
import { createTestFolder } from '../../helpers/temporary-folder.ts';
import { errorWith } from '../error-with.ts';

function createShop(files: Readonly<Record<string, string | object>>) {
  const folder = createTestFolder();
  const write = (name: string, content: string | object): void =>
    writeFileSync(join(folder, name), typeof content === 'string' ? content : JSON.stringify(content));
  for (const [name, content] of Object.entries(files)) write(name, content);

  async function load(shell: NodeJS.ProcessEnv = {}, runner?: RunSubprocess) {
    const env = { ...process.env, XDG_CACHE_HOME: join(folder, 'cache'), ...shell };
    let hasRun = false;
    const run: RunSubprocess = (...args) => {
      hasRun = true;
      return (runner ?? createSubprocessRunner(env))(...args);
    };
    const { file } = await loadComposeProject({
      project: 'shop',
      composeFile: await findComposeFiles(folder, env),
      env,
      run,
    });
    return {
      web: file.services.find(({ name }) => name === 'web'),
      names: file.services.map(({ name }) => name),
      hasRun,
    };
  }
  return { folder, write, load };
}

test('an override may mix lists and maps, and quotes keep a command together', async () => {
  const web = { image: 'a', command: 'sh -c "echo $$HOME now"', networks: ['front'] };
  const { load } = createShop({
    'compose.yaml': { services: { web }, networks: { front: {}, back: { external: true } } },
    'compose.override.yaml': { services: { web: { networks: { back: { aliases: ['api'] } } } } },
  });
  expect((await load()).web).toMatchObject({
    argv: ['sh', '-c', 'echo $HOME now'],
    networks: [{ name: 'back', aliases: ['api'] }, { name: 'shop_front' }],
  });
});

test('the model is cached until a file or a variable of it changes, and shows no secret', async () => {
  const web = { image: `a:${variable('TAG:-1')}`, env_file: 'web.env', environment: ['PASSED'] };
  const { folder, write, load } = createShop({ 'compose.yaml': { services: { web } }, 'web.env': 'TOKEN=hush-hush' });
  expect(await load()).toMatchObject({ hasRun: true, web: { image: 'a:1' } });
  expect(await load({ UNRELATED: '1' })).toMatchObject({ hasRun: false, web: { environment: { TOKEN: 'hush-hush' } } });
  const [path = ''] = globSync(join(folder, 'cache/paws-top/compose/*'));
  expect(atob(readFileSync(path, 'utf8'))).not.toContain('hush');

  expect((await load({ PASSED: 'on' })).web?.environment.PASSED).toBe('on');
  write('.env', 'TAG=2');
  expect((await load()).web?.image).toBe('a:2');
  write('web.env', 'TOKEN=other');
  expect((await load()).web?.environment.TOKEN).toBe('other');
  for (const cached of globSync(join(folder, 'cache/paws-top/compose/*'))) writeFileSync(cached, 'damaged');
  expect(await load()).toMatchObject({ hasRun: true, web: { image: 'a:2' } });
});

test('an edit of an included or extended file is noticed', async () => {
  const included = createShop({
    'compose.yaml': { include: ['more.yaml'] },
    'more.yaml': { services: { web: { image: 'a' } } },
  });
  const extending = createShop({
    'compose.yaml': { services: { web: { extends: { file: 'more.yaml', service: 'web' } } } },
    'more.yaml': { services: { web: { image: 'a' } } },
  });
  for (const { load, write } of [included, extending]) {
    expect((await load()).web?.image).toBe('a');
    write('more.yaml', { services: { web: { image: 'b' } } });
    expect((await load()).web?.image).toBe('b');
  }
});

test.for([
  ['a required variable', { image: `a:${variable('TAG:?')}` }],
  ['the source of a mount', { image: 'a', volumes: [`${variable('SOURCE')}:/source`] }],
  ["an inactive profile's env file", { image: 'a', profiles: ['tools'], env_file: 'missing.env' }],
] as const)('the services are known without %s', async ([, tool]) => {
  const web = { image: 'a', ports: [`${variable('WEB_PORT:-8080')}:80`] };
  const { load } = createShop({ 'compose.yaml': { services: { tool, web } } });
  expect(await load()).toMatchObject({ names: ['tool', 'web'], web: { ports: [{ hostPort: 8080, port: 80 }] } });
});

test('an error names the line, the mistake, or the missing Compose', async () => {
  const { load, write } = createShop({ 'compose.yaml': 'services: {}\noops: [\n' });
  await expect(load()).rejects.toThrow(errorWith('usage.invalid-compose-file', 'line 2'));
  write('compose.yaml', { services: { web: { image: 'a', prots: [] } } });
  await expect(load()).rejects.toThrow(errorWith('precondition.invalid-compose-file', 'prots'));
  const absent: RunSubprocess = async () => ({ exitCode: 127, stdout: '', stderr: '' });
  await expect(load({}, absent)).rejects.toThrow(errorWith('precondition.no-compose', 'compose.yaml'));
});

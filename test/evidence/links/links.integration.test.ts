// @module-tag heavy

import { execa } from 'execa';
import { expect, test } from 'vitest';
import type { Report } from '../../../source/model/report.ts';
import { runCli } from '../../helpers/cli.ts';
import { defineForeignStack } from '../../helpers/foreign-stack.ts';
import { docker } from '../../helpers/stack.ts';
import { broken, healthy } from './services.ts';
import { brokenSteps, listFailedSteps, toComposeFile } from './stack.ts';

const project = 'links-steps';

test('each broken client gets its first failing step, and unused variables raise no alarm', {
  timeout: 240_000,
}, async ({ onTestFinished }) => {
  const stack = defineForeignStack(project, { 'compose.yaml': toComposeFile({ ...healthy, ...broken }) });
  onTestFinished(stack.end, 120_000);
  await stack.start();
  let output = '';
  async function status(): Promise<Report> {
    output = (await runCli(['status', '--json', '--project', project])).stdout;
    return JSON.parse(output);
  }

  const polling = { timeout: 90_000, interval: 4_000 };
  const steps = Object.fromEntries([...Object.keys(brokenSteps), 'url', 'writes'].map((step) => [step, step]));
  await expect
    .poll(async () => listFailedSteps(await status()), polling)
    .toEqual({ ...steps, volume: 'login', anonymous: 'login', swapped: 'name', colon: 'login', once: 'name' });
  expect(output).not.toMatch(/hidden[\d@]/);
  const fixOf = (name: string) =>
    (JSON.parse(output) as Report).evidence?.links?.find((link) => link.client === name)?.problem?.fix;
  expect(fixOf('name')).toMatch(/DATABASE_URL.*db:5432/);
  expect(fixOf('volume')).toContain('ALTER ROLE "postgres" PASSWORD');

  await stack.compose('exec', '-T', 'db', 'psql', '-c', /GRANT .*"/.exec(fixOf('privileges') ?? '')?.[0] ?? '');
  await stack.compose('kill', 'loopback', 'reused', 'replica');
  await stack.compose('rm', '--stop', '--force', ...Object.keys(broken).filter((name) => name !== 'privileges'));
  const listLinks = ({ evidence }: Report) =>
    evidence?.links?.map((link) => `${link.client} ${link.variable} ${link.state}`).sort();
  await expect
    .poll(async () => listLinks(await status()), polling)
    .toEqual([
      'privileges DATABASE_URL connected',
      'web DATABASE_URL connected',
      'web REDIS_HOST idle',
      'web REPORTS_URL not-checked',
      'web TEST_URL idle',
    ]);
  const { verdict }: Report = JSON.parse(output);
  const aboutLinks = verdict.reasons.filter(({ code }) => /link-|entry-point/.test(code));
  expect(aboutLinks).toMatchObject([{ code: 'containers.link-doubtful', level: 'ok', member: 'web' }]);

  // A client that has left its network logs nothing, and its connections look established.
  await docker.getNetwork(`${project}_default`).disconnect({ Container: `${project}-web-1` });
  await expect.poll(async () => listFailedSteps(await status()), polling).toEqual({ web: 'network' });
  await execa('sh', ['-c', /docker network connect [\w -]+/.exec(output)?.[0] ?? 'false']);
  await expect.poll(async () => listFailedSteps(await status()), polling).toEqual({});

  // The server now trusts paws-top's address, as the official image trusts a tunnel's.
  const { IPAM } = await docker.getNetwork(`${project}_default`).inspect();
  const trust = `1i host all all ${IPAM?.Config?.[0]?.Gateway}/32 trust`;
  await stack.compose('exec', '-T', 'db', 'sed', '-i', trust, '/tmp/data/pg_hba.conf');
  await stack.compose(
    'exec',
    '-T',
    'db',
    'psql',
    '-c',
    "alter role shop password 'other'",
    '-c',
    'select pg_reload_conf()',
  );
  const listResults = ({ evidence }: Report) =>
    Object.fromEntries(evidence?.entryPoints.map(({ login, result }) => [login, result]) ?? []);
  await expect
    .poll(async () => listResults(await status()), polling)
    .toMatchObject({ 'shop@shop': 'failed', 'guest@shop': 'ok' });
});

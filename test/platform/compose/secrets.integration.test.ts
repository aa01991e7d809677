import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { ensureSecrets, secretsFilePath } from '../../../source/platform/compose/secrets.ts';
import { parseComposeFile } from '../../helpers/compose-file.ts';
import { containerWith } from '../containers.ts';
import { passwordsWithSpecialCharacters } from '../special-passwords.ts';

test('Compose reads passwords with special characters back unchanged', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'paws-top-secrets-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const env = { XDG_STATE_HOME: folder };
  const containers = passwordsWithSpecialCharacters.map((password, at) =>
    containerWith({ container: { service: `s${at}`, project: 'odd' }, env: { KEY: password } }),
  );
  const services = passwordsWithSpecialCharacters.map(
    (_, at) => `  s${at}: { image: x, environment: { KEY: "\${P${at}:?up}" } }`,
  );
  const text = `services:\n${services.join('\n')}\n`;
  const file = parseComposeFile(text, {});
  if (file === null) throw new Error('the test’s compose file is invalid');
  const engine = { address: 'unix:///run/docker.sock', local: true, machine: { name: 'desk' } };
  await ensureSecrets({
    file,
    project: 'odd',
    env,
    platform: engine,
    userVariables: {},
    containers,
    volumes: async () => [],
  });

  const composeFile = join(folder, 'compose.yaml');
  writeFileSync(composeFile, text);
  const args = ['--env-file', secretsFilePath(env, 'odd'), '--file', composeFile, 'config', '--format', 'json'];
  const { stdout } = spawnSync('docker', ['compose', ...args], { encoding: 'utf8' });
  const read = JSON.parse(stdout).services as Record<string, { environment: { KEY: string } }>;
  // `config` prints a compose file, in which dollar signs are doubled.
  expect(passwordsWithSpecialCharacters.map((_, at) => read[`s${at}`]?.environment.KEY.replaceAll('$$', '$'))).toEqual(
    passwordsWithSpecialCharacters,
  );
});

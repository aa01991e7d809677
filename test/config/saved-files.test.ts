import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { parseProjectFile } from '../../source/config/project-file.ts';
import { readText } from '../../source/config/text-file.ts';
import { openDrillFile } from '../../source/drills/file/drill-file.ts';
import { readEnvFile } from '../../source/platform/compose/env-file.ts';
import { readKubeconfig } from '../../source/platform/kubernetes/client/kubeconfig.ts';
import { readLocalConfiguration } from '../../source/systems/patroni/start/configuration.ts';
import { systems } from '../../source/systems/systems.ts';
import { createSuiteFolder } from '../helpers/temporary-folder.ts';

const folder = createSuiteFolder();

type Sample = {
  readonly name: string;
  readonly text: string;
  readonly secret: string;
  read(path: string): Promise<unknown>;
};

const samples: readonly Sample[] = [
  {
    name: '.paws-top.yaml',
    text: 'redis:\n  members: [cache]\n  password: 0123\n',
    secret: '0123',
    read: async (path) => parseProjectFile(await readText(path), path, {}).systems.redis?.settings.password,
  },
  {
    name: 'drill.yaml',
    text: 'steps: [drill: redis-failover]\napp:\n  command: check geheimß\n',
    secret: 'check geheimß',
    read: async (path) => Reflect.get((await openDrillFile(path))().apps[0] ?? {}, 'command'),
  },
  {
    name: '.env',
    text: 'PORT=80\n\nPASSWORD="pä ss"\n',
    secret: 'pä ss',
    read: async (path) => (await readEnvFile(path, {})).PASSWORD,
  },
  {
    name: 'patroni.yml',
    text: 'restapi:\n  authentication:\n    username: api\n    password: 0189\n',
    secret: '0189',
    read: async (path) => (await readLocalConfiguration(path, {}, systems.patroni.discovery)).apiCredentials?.password,
  },
  {
    name: 'kubeconfig',
    text: 'users:\n- name: jörg\n  user:\n    token: abc.def\n',
    secret: 'abc.def',
    read: async (path) => (await readKubeconfig([path], {})).user.get('jörg')?.values.token,
  },
];

describe.each(samples)('$name', ({ name, text, secret, read }) => {
  const path = join(folder, name);
  function readSaved(content: string | Buffer): Promise<unknown> {
    writeFileSync(path, content);
    return read(path);
  }

  test.each([
    ['as it is', text],
    ['with a byte-order mark and CRLF', `\uFEFF${text.replaceAll('\n', '\r\n')}`],
    ['with a byte-order mark before a comment', `\uFEFF# für Köln\n${text}`],
    ['with mixed line endings', text.replace('\n', '\r\n')],
    ['with spaces at the ends of lines', text.replaceAll('\n', '  \n')],
    ['without a final line ending', text.trimEnd()],
    ['between empty lines', `\n\n${text}\n\n`],
  ])('is read %s', async (_, content) => {
    expect(await readSaved(content)).toBe(secret);
  });

  test.each([
    ['in UTF-16', Buffer.from(`\uFEFF${text.replaceAll('\n', '\r\n')}`, 'utf16le')],
    ['with CR alone', `# mine\n${text}`.replaceAll('\n', '\r')],
    ['inside a Markdown fence', `\`\`\`\n${text}\`\`\`\n`],
  ])('is refused %s, with its line and without its secret', async (_, content) => {
    const message = await readSaved(content).catch((error: Error) => error.message);
    expect(message).toContain(`${path}, line 1: `);
    expect(String(message).replace(path, '')).not.toContain(secret);
  });
});

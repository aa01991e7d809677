/** Causes each fault in the service `web`, and follows the fix that `status` prints. */
import { expect, test, vi } from 'vitest';
import { runsLongScenarios } from '../../setup/long-scenarios.ts';
import { createProject, image, runNode, type Services } from './project.ts';

type Fault = {
  readonly title: string;
  readonly prepare?: string;
  readonly services: Services;
  readonly cause: RegExp;
  readonly fix: string;
  /** What the fix leaves to the user: a script, or changes to the services. */
  readonly edit?: string | Services;
};

const dockerfile = (...steps: readonly string[]): string =>
  `printf '%s\\n' 'FROM ${image}' ${steps.map((step) => `'${step}'`).join(' ')} > Dockerfile`;
const script = (text: string, mode = 755): string => `printf '${text}' > start.sh; chmod ${mode} start.sh`;
const idle = 'exec sleep 600\\n';
const mountedScript = { web: { command: ['/start.sh'], volumes: ['./start.sh:/start.sh'] } };
const api = { command: runNode("require('http').createServer((_, response) => response.end()).listen(3000)") };
const check = (command: string) => ({ healthcheck: { test: command, interval: '1s', retries: 1, start_period: '2s' } });
const client = (url: string) => ({
  command: runNode('setTimeout(() => fetch(process.env.API_URL), 2000)'),
  environment: { API_URL: url },
  depends_on: ['api'],
});
const writeData = runNode("fs.writeFileSync('/data/file', '')");

const common: readonly Fault[] = [
  {
    title: 'a mount hides the packages',
    prepare: `touch index.js; ${dockerfile('COPY index.js /app/node_modules/pad/')}`,
    services: { web: { build: '.', command: runNode("require('pad')"), volumes: ['.:/app'] } },
    cause: /\/app hides the image's \/app\/node_modules\/pad/,
    fix: 'Add /app/node_modules',
    edit: { web: { volumes: ['.:/app', '/app/node_modules'] } },
  },
  {
    title: 'an entrypoint with CRLF keeps restarting',
    prepare: `${script('#!/bin/sh\\r\\nexec sleep 600\\r\\n')}; ${dockerfile('COPY start.sh /')}`,
    services: { web: { build: '.', entrypoint: ['/start.sh'], restart: 'unless-stopped' } },
    cause: /\/start.sh .*CRLF/,
    fix: 'start.sh with LF',
    edit: script(`#!/bin/sh\\n${idle}`),
  },
  {
    title: 'the health check needs curl, so a dependent never starts',
    services: {
      web: { command: 'sh -c "echo GET / 200; sleep 600"', ...check('curl -f http://127.0.0.1:3000/ || exit 1') },
      front: { command: 'sleep 600', depends_on: { web: { condition: 'service_healthy' } } },
    },
    cause: /curl, which is not installed/,
    fix: 'healthcheck',
    edit: { web: check('true') },
  },
];

const others: readonly Fault[] = [
  {
    title: 'a program crashes under a watcher',
    services: {
      web: {
        command: [
          'sh',
          '-c',
          "touch /data/file || echo '[nodemon] app crashed - waiting for file changes'; node -e 'setInterval(() => {}, 1e6)'",
        ],
        volumes: ['data:/data'],
      },
    },
    cause: /crashed.*\/data belongs to user 0/,
    fix: 'docker restart',
  },
  {
    title: 'a script is not executable',
    prepare: script(`#!/bin/sh\\n${idle}`, 644),
    services: mountedScript,
    cause: /not executable/,
    fix: '`chmod +x` on ./start.sh',
    edit: 'chmod +x ./start.sh',
  },
  {
    title: 'its interpreter is missing',
    prepare: script(`#!/bin/zsh\\n${idle}`),
    services: mountedScript,
    cause: /needs \/bin\/zsh/,
    fix: 'first line',
    edit: script(`#!/bin/sh\\n${idle}`),
  },
  {
    title: 'it names no interpreter',
    prepare: script(idle),
    services: mountedScript,
    cause: /does not begin with #!/,
    fix: '#!/bin/sh',
    edit: script(`#!/bin/sh\\n${idle}`),
  },
  {
    title: 'a shell reads a script with CRLF',
    prepare: script('set -e\\r\\nexec sleep 600\\r\\n'),
    services: { web: { ...mountedScript.web, command: 'sh /start.sh' } },
    cause: /CRLF/,
    fix: './start.sh with LF',
    edit: script(idle),
  },
  {
    title: 'the engine has created a directory for a missing file',
    services: { web: { command: runNode("fs.readFileSync('app.json')"), volumes: ['./app.json:/app/app.json'] } },
    cause: /app.json is an empty directory/,
    fix: './app.json',
    edit: 'rmdir app.json; touch app.json',
  },
  {
    title: "that directory cannot be mounted on the image's file",
    services: { web: { command: 'sleep 600', volumes: ['./server.mjs:/app/server.mjs'] } },
    cause: /server.mjs is an empty directory/,
    fix: './server.mjs',
    edit: 'rmdir server.mjs; touch server.mjs',
  },
  {
    title: 'a volume belongs to root',
    services: { web: { command: writeData, volumes: ['data:/data'] } },
    cause: /\/data belongs to user 0/,
    fix: 'chown',
  },
  {
    title: 'a volume is read-only',
    services: { web: { command: writeData, user: '0', volumes: ['data:/data:ro'] } },
    cause: /\/data is read-only/,
    fix: 'remove :ro',
    edit: { web: { volumes: ['data:/data'] } },
  },
  {
    title: 'localhost stands for another service',
    services: { api, web: client('http://127.0.0.1:3000') },
    cause: /its own container/,
    fix: 'api:3000 in API_URL',
    edit: { web: client('http://api:3000') },
  },
];

test.each(runsLongScenarios() ? [...common, ...others] : common)(
  '$title',
  async ({ prepare = '', services, cause, fix, edit }) => {
    const project = createProject('paws-test-failures');
    project.define(services);
    await project.sh(`chmod 755 .\n${prepare}\ndocker compose up --detach --build || true`);

    const patiently = { timeout: 60_000, interval: 500 };
    const mend = await vi.waitFor(async () => {
      const roots = (await project.readProblems()).filter((finding) => finding.cause === undefined);
      expect(roots, JSON.stringify(roots)).toMatchObject([
        { member: 'web', text: expect.stringMatching(cause), mend: expect.stringContaining(fix) },
      ]);
      return roots[0]?.mend ?? '';
    }, patiently);
    await vi.waitFor(async () => {
      const { stdout } = await project.paws('doctor', '--json');
      expect(JSON.parse(stdout).findings).toContainEqual(
        expect.objectContaining({ text: expect.stringMatching(cause), mend }),
      );
      expect(stdout).not.toContain('docker start');
    }, patiently);
    expect(
      await project.sh('docker ps -aq --filter ancestor=paws-test-failures-web --filter label=paws-top.helper'),
    ).toBe('');

    if (typeof edit === 'string') await project.sh(edit);
    else project.define(services, edit);
    await project.follow(mend);
    await expect.poll(() => project.readProblems(), patiently).toEqual([]);
  },
);

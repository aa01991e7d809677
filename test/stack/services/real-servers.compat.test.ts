// @module-tag serial
/** Crashes, repairs and ordinary saves of real development servers, on an open screen. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { createProject, server } from '../../changes/compose/own-project.ts';
import { ensureDebianPackages, ensureNpmPackages, freePort } from '../../helpers/programs.ts';
import { cli, openTerminal } from '../../helpers/pty.ts';
import { checkSpeedGoal } from '../../helpers/time-limits.ts';

await ensureDebianPackages('python3-django', 'puma', 'ruby-rack', 'nginx');
const packages = await ensureNpmPackages('vite@7', 'nodemon@3');
const timeout = 60_000;

/** These servers have no watcher that outlives them. The shell keeps the container running, which is the harder case. */
const supervise = (command: string) => `while :; do ${command}; until rm again 2>/dev/null; do sleep .2; done; done`;

const servers = [
  {
    name: 'nodemon',
    command: 'node /node_modules/nodemon/bin/nodemon.js app.js',
    file: 'app.js',
    source: (text: string) => `require('http').createServer((_, response) => response.end('${text}')).listen(3000);`,
  },
  {
    name: 'Django',
    command:
      "echo \"DEBUG=True;SECRET_KEY='a';ROOT_URLCONF='urls'\" >settings.py; python3 -B -m django runserver 0.0.0.0:3000 --settings settings",
    file: 'urls.py',
    source: (text: string) =>
      `from django import http, urls\nurlpatterns = [urls.path('', lambda _: http.HttpResponse('${text}'))]`,
  },
  {
    name: 'Vite',
    command: supervise('node /node_modules/vite/bin/vite.js --host --port 3000 --configLoader native'),
    file: 'vite.config.mjs',
    source: (text: string) => `import { readFileSync } from 'node:fs'; // ${text}
      export default { plugins: [{ configureServer(server) { const text = readFileSync('text'); server.middlewares.use((_, response) => response.end(text)); } }] };`,
    crash: 'pkill -9 -f ^node',
  },
  {
    name: 'Puma',
    command: supervise('puma --port 3000'),
    file: 'config.ru',
    source: (text: string) => `run ->(_) { [200, {}, ['${text}']] }`,
    reload: 'pkill -USR2 -f ^puma',
    crash: 'pkill -USR2 -f ^puma',
  },
  {
    name: 'nginx',
    command: `mkdir -p /var/lib/nginx; ${supervise('nginx -c /app/nginx.conf')}`,
    file: 'nginx.conf',
    source: (text: string) =>
      `daemon off; events {} http { access_log /dev/stdout; server { listen 3000; return 200 '${text}'; } }`,
    reload: 'nginx -c /app/nginx.conf -s reload',
    crash: 'pkill -9 nginx',
  },
];

test.for(servers)(
  '$name: twenty saves are no incident, and a crash and its repair show',
  { timeout: 360_000 },
  async (subject) => {
    const port = await freePort();
    const volumes = [
      '.:/app',
      '/usr:/usr:ro',
      `${process.execPath}:/opt/node:ro`,
      `${packages}/node_modules:/node_modules:ro`,
    ];
    const web = {
      image: server.image,
      command: ['sh', '-c', subject.command],
      environment: { PATH: '/opt:/usr/bin:/usr/sbin' },
      working_dir: '/app',
      volumes,
      ports: [`127.0.0.1:${port}:3000`],
    };
    const project = createProject({ 'compose.yaml': { services: { web } } });
    onTestFinished(project.remove);
    const run = (script = 'true') => project.exec('web', 'sh', '-c', script);
    const ask = async () => (await fetch(`http://127.0.0.1:${port}`, { headers: { connection: 'close' } })).text();
    const expectAnswer = (text: string) => expect.poll(ask, { timeout, interval: 100 }).toBe(text);
    function save(text: string) {
      project.write('text', text);
      project.write(subject.file, subject.source(text));
    }
    /** A watcher that has just started misses a change from before its first scan. */
    async function saveUntilServed(text: string) {
      const saveAndAsk = async () => {
        save(text);
        if (subject.reload) await run(subject.reload);
        await expect.poll(ask, { timeout: 2_500, interval: 100 }).toBe(text);
      };
      await vi.waitFor(saveAndAsk, timeout);
    }

    save('first');
    const up = await project.paws('up .');
    expect(up.code, up.stderr).toBe(0);
    expect(await ask()).toBe('first');

    // With another host name, the engine counts as another machine's, so sockets are read in the container.
    const args = ['--project', project.name];
    const asRemote = ['--uts', 'sh', '-c', 'hostname laptop; exec "$@"', 'sh', process.execPath, cli, ...args];
    const screens = [openTerminal({ args }), openTerminal({ command: 'unshare', args: asRemote })];
    const waitForAll = (pattern: RegExp) => Promise.all(screens.map((screen) => screen.waitFor(pattern, timeout)));
    const alarms = new Set();
    for (const screen of screens) onTestFinished(screen.quit);
    await waitForAll(/ OK [\s\S]*web +running/);
    for (const screen of screens)
      screen.onDrawn(() => /DEGRADED|failing/.test(screen.screen()) && alarms.add(screen.screen()));

    for (let count = 1; count <= 20; count++) await saveUntilServed(`save ${count}`);
    await waitForAll(/ OK [\s\S]*web +running/);
    expect([...alarms].slice(0, 1)).toEqual([]);

    for (const screen of screens) screen.press('1');
    await vi.waitFor(async () => {
      project.write(subject.file, '((');
      await run(subject.crash);
      await vi.waitFor(() => expect(ask()).rejects.toThrow(), 10_000);
    }, timeout);
    const crashedAt = Date.now();
    const crashMs = (await waitForAll(/DEGRADED[\s\S]*web +failing/)).map((at) => at - crashedAt);

    save('repaired');
    project.write('again', '');
    await expectAnswer('repaired');
    const repairedAt = Date.now();
    const repairMs = (await waitForAll(/ OK [\s\S]*web +running/)).map((at) => at - repairedAt);
    for (const [index, place] of ['local', 'remote'].entries()) {
      checkSpeedGoal(`${subject.name}, ${place}: the crash shows`, crashMs[index], 5_000);
      checkSpeedGoal(`${subject.name}, ${place}: the repair shows`, repairMs[index], 5_000);
    }
  },
);

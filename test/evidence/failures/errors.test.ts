import { expect, test } from 'vitest';
import {
  chooseCheckOutput,
  chooseError,
  selectLastWords,
  unwrapEngineError,
} from '../../../source/evidence/failures/error-lines.ts';
import { listSubjects, listSuspects } from '../../../source/evidence/failures/subjects.ts';
import { details } from '../../helpers/fake-engine.ts';

const runc =
  'failed to create shim task: OCI runtime create failed: runc create failed: unable to start container process:';
const nginx = '2027/01/02 06:30:01 [error] 7#7: *5';
const request = 'client: 172.19.0.1, server: , request: "GET /a HTTP/1.1"';

test.each([
  ["Error: Cannot find module 'pg/lib/x'", 'package pg missing'],
  ["Error [ERR_MODULE_NOT_FOUND]: Cannot find package '@a/b' imported from /app/x.js", 'package @a/b missing'],
  ["Error: Cannot find module '/app/dist/main.js'", 'path /app/dist/main.js missing'],
  ["ModuleNotFoundError: No module named 'django'", 'module django missing'],
  ["python: can't open file '/app/manage.py': [Errno 2] No such file or directory", 'path /app/manage.py missing'],
  ['dial tcp: lookup api on 127.0.0.11:53: server misbehaving', 'name api '],
  ['dial tcp 172.19.0.4:8000: i/o timeout', 'address 172.19.0.4 8000'],
  ['sh: 1: vite: not found', 'program vite missing'],
  ['/start.sh: line 3: exec: gunicorn: not found', 'program gunicorn missing'],
  ['/start.sh: line 3: ./wait.sh: Permission denied', 'program ./wait.sh denied'],
  ["env: can't execute 'bash': No such file or directory", 'program bash missing'],
  ['exec /entrypoint.sh: no such file or directory', 'program /entrypoint.sh missing'],
  ['exec /app/server: exec format error', 'program /app/server format'],
  [`${runc} exec: "rails": executable file not found in $PATH: unknown`, 'program rails missing'],
  [`${runc} error mounting "/home/a.conf" to rootfs at "/etc/a.conf": not a directory`, 'path /etc/a.conf directory'],
  ['/bin/sh: 1: cannot create /data/x: Read-only file system', 'path /data/x read-only'],
  ["Error: EACCES: permission denied, mkdir '/app/node_modules/.vite'", 'path /app/node_modules/.vite denied'],
  ["PermissionError: [Errno 13] Permission denied: 'celerybeat-schedule'", 'path celerybeat-schedule denied'],
  ['mkdir: cannot create directory ‘/var/lib/x’: Permission denied', 'path /var/lib/x denied'],
  [
    "/usr/lib/ruby/a.rb:9:in `mkdir': Permission denied @ dir_s_mkdir - /app/tmp (Errno::EACCES)",
    'path /app/tmp denied',
  ],
  [
    "PHP Fatal error:  Failed opening required '/www/public/../vendor/autoload.php'",
    'path /www/public/../vendor/autoload.php missing',
  ],
  ['Error: /app/node_modules/a/a.node: invalid ELF header', 'path /app/node_modules/a/a.node format'],
  ['Error: connect ECONNREFUSED ::1:4000', 'address ::1 4000'],
  ['Error: getaddrinfo EAI_AGAIN api', 'name api '],
  ['main.go:41: dial tcp 172.19.0.3:80: connect: connection refused', 'address 172.19.0.3 80'],
  ['dial tcp: lookup api on 127.0.0.11:53: no such host', 'name api '],
  ["HTTPConnectionPool(host='api', port=8000): Max retries exceeded: Connection refused", 'address api 8000'],
  ['curl: (7) Failed to connect to localhost port 8080 after 0 ms', 'address localhost 8080'],
  ['nginx: [emerg] host not found in upstream "web" in /etc/nginx/nginx.conf:7', 'name web '],
  [
    `${nginx} connect() failed (111: Connection refused), ${request}, upstream: "http://172.19.0.3:3000/a", host: "localhost:81"`,
    'address 172.19.0.3 3000',
  ],
  ['Bind for 0.0.0.0:8080 failed: port is already allocated', 'published-port 0.0.0.0 8080'],
  [
    'Binding [/etc/haproxy.cfg:3]: cannot bind UNIX socket (Permission denied) [/var/run/haproxy.sock].',
    'path /var/run/haproxy.sock denied',
  ],
  ['ERROR: permission denied for table "shop.orders"', ''],
  ['TypeError: x is not a function at /app/a.js', ''],
])('the subject of %s', (error, expected) => {
  expect(listSubjects(unwrapEngineError(error)).flatMap(Object.values).join(' ')).toBe(expected);
});

test('an error that names only the interpreter makes the script a suspect', () => {
  const container = { ...details('web'), argv: ['bin/rails', 'server'] };
  const lines = [{ at: 0, text: "env: 'ruby\r': No such file or directory" }];
  const [error = ''] = selectLastWords(lines, container, true);
  expect(listSuspects(error, container)).toContainEqual({ kind: 'script', name: 'bin/rails', complaint: 'format' });
});

test.each([
  [
    1,
    [
      '  throw err;',
      "Error: Cannot find module 'pg'",
      '    at load (/a.js:1:1)',
      "  code: 'MODULE_NOT_FOUND',",
      'Node.js v24',
    ],
  ],
  [1, ['cannot open /app/.env: no such file', 'TypeError: x is undefined', '[nodemon] app crashed']],
  [
    2,
    [
      'TypeError: fetch failed',
      '    at x',
      '  [cause]: Error: connect ECONNREFUSED 127.0.0.1:80',
      "    code: 'ECONNREFUSED',",
    ],
  ],
  [
    1,
    [
      'npm error code ENOENT',
      "npm error enoent Error: ENOENT: no such file, open '/app/package.json'",
      'npm error A log is in /a',
    ],
  ],
  [-1, ['listening', 'GET / 200', '"GET /a/b HTTP/1.1" 404 Not Found']],
])('line %i is the error of %j', (index, lines) => {
  expect(chooseError(lines)).toBe(lines[index]?.trim() ?? null);
});

test("a health check is quoted without curl's progress meter", () => {
  const error = 'curl: (22) The requested URL returned error: 404';
  const output = `  % Total    % Received\n\r  0     0 --:--:--     0${error}\n`;
  expect(chooseCheckOutput({ argv: [], result: 'exit code 22', output })).toBe(error);
});

import { expect, test } from 'vitest';
import { parseArguments } from '../../../source/commands/arguments.ts';

const parse = (line: string) => parseArguments(line.split(' '), () => '');

test.each([
  ['exec web npm test -- --watch -p x --help', ['web'], 'npm test -- --watch -p x --help', { project: undefined }],
  ['-p shop exec -it -u root web -- ls -l', ['web'], 'ls -l', { project: 'shop', user: 'root' }],
  [
    'exec web -T --project shop curl http://db:5432',
    ['web'],
    'curl http://db:5432',
    { project: 'shop', withoutTty: true },
  ],
  ['exec --no-tty -e A=1 -e B web env', ['web'], 'env', { tty: false, env: ['A=1', 'B'] }],
  ['-p shop run --rm -p 80:80 web', ['web'], '', { project: 'shop', publish: ['80:80'], rm: true }],
  [
    'run --pull never --env-from-file a.env -l a=b web ls -l',
    ['web'],
    'ls -l',
    { pull: 'never', envFromFile: ['a.env'], label: ['a=b'] },
  ],
  ['psql --project shop -f a.sql -p 5433', [], '-f a.sql -p 5433', { project: 'shop', composeFile: undefined }],
  ['-f a.yaml psql --csv -l', [], '--csv -l', { composeFile: 'a.yaml' }],
  ['redis-cli get user:1', [], 'get user:1', {}],
  ['redis-cli -- --cluster info', [], '--cluster info', { cluster: undefined }],
])('%s', (line, args, userCommand, flags) => {
  const parsed = parse(line);
  expect(parsed).toMatchObject({ args, userCommand: userCommand.split(' ').filter(Boolean), flags });
  expect(parsed).not.toHaveProperty('startAddresses');
});

test("an address before a client's arguments selects the server", () => {
  expect(parse('psql postgres://db/shop -l')).toMatchObject({
    startAddresses: ['postgres://db/shop'],
    userCommand: ['-l'],
  });
});

test('several Compose files are kept in their order', () => {
  expect(parse('-f a.yaml up -f b.yaml')).toMatchObject({
    flags: { composeFile: undefined },
    composeFiles: ['a.yaml', 'b.yaml'],
  });
});

test.each([
  ['exec web', 'usage.missing-argument'],
  ['exec -- ls', 'usage.missing-argument'],
  ['run', 'usage.missing-argument'],
  ['exec -ix web sh', 'usage.unknown-flag'],
  ['run -dry-run web', 'usage.unknown-flag'],
  ['redis-cli del key --project shop', 'usage.unexpected-argument'],
  ['redis-cli flushall --read-only', 'usage.unexpected-argument'],
])('%s is rejected with %s', (line, code) => {
  expect(() => parse(line)).toThrow(expect.objectContaining({ code }));
});

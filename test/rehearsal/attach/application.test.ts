import { expect, test } from 'vitest';
import { isApplicationMissing, listOwnCommands } from '../../../source/platform/docker/attach/application.ts';

test('zombies and the processes of docker exec are not counted', () => {
  const rows = [
    ['700', '650', 'npm run dev'],
    ['90', '710', 'node server.js'],
    ['710', '700', 'node /app/node_modules/.bin/nodemon'],
    ['720', '700', '[sh] <defunct>'],
    ['800', '650', 'bash'],
    ['810', '800', 'node other.js'],
  ];
  expect(listOwnCommands(rows, 700)).toEqual(['npm run dev', 'node /app/node_modules/.bin/nodemon', 'node server.js']);
  expect(listOwnCommands([['1   0  air'], ['9   1  ./main'], ['12  0  ps']], 700)).toEqual(['air', './main']);
});

test.each([
  { name: 'a server under any supervisor', commands: ['sh loop.sh'], before: [80], ports: [], isMissing: true },
  { name: 'a worker under nodemon', commands: ['node .bin/nodemon worker.js'], isMissing: true },
  { name: 'a worker under tsx', commands: ['node .bin/tsx watch worker.ts'], isMissing: true },
  { name: 'a finished job', commands: ['cron -f'], isMissing: false },
  { name: 'an idle pool of workers', commands: ['php-fpm: master'], before: [9000], ports: [9000], isMissing: false },
  { name: 'a rebuild after an edit', commands: ['air', 'go build'], before: [80], isMissing: false },
  { name: 'a restart by the user', commands: ['nodemon'], before: [80], startedAt: 2, isMissing: false },
])('$name counts as an exit: $isMissing', async ({ commands, before = [], ports = [], startedAt = 1, isMissing }) => {
  const application = { processCount: 2, ports: before, coversRestarts: false };
  const undo = { op: 'detach', container: 'abc', name: 'web', attachment: 'a', startedAt: 1, application } as const;
  expect(await isApplicationMissing(undo, { startedAt, commands, readPorts: async () => ports })).toBe(isMissing);
});

import { expect, test } from 'vitest';
import { createReplicaNamer, displayName } from '../../../source/base/replicas.ts';
import { assignLogReplicaNames, isLogSourceSelected, logSourceName } from '../../../source/logs/source-names.ts';
import { createLogGutter } from '../../../source/ui/logs/log-line.ts';

function namesOf(containers: Readonly<Record<string, string | null>>): readonly string[] {
  const stack = Object.entries(containers).map(([name, service]) => ({ name, service }));
  const replicaOf = createReplicaNamer(stack);
  return stack.map((container) => displayName({ ...container, ...replicaOf(container) }));
}

test.each<[string, Record<string, string | null>, string[]]>([
  ['one container', { 'p-api-1': 'api', 'p-db-4': 'db', loose: null, other: null }, ['api', 'db', 'loose', 'other']],
  ['Compose 2', { 'p-api-1': 'api', 'p-api-10': 'api' }, ['api-1', 'api-10']],
  ['Compose 1', { p_api_1: 'api', p_api_2: 'api' }, ['api-1', 'api-2']],
  ['a container and its replacement', { 'p-api-1': 'api', '0a1b2c3d4e5f_p-api-1': 'api' }, ['api', 'api']],
  ['a renamed replica', { 'p-api-1': 'api', 'blue-1': 'api' }, ['api-1', 'blue-1']],
  ['a service named like a replica', { 'p-a-1': 'a', 'p-a-2': 'a', 'p-a-2-1': 'a-2' }, ['a-1', 'p-a-2', 'a-2']],
  ['several hosts', { 'p-a-1@x': 'a', 'p-a-2@x': 'a', 'p-a-1@y': 'a' }, ['a-1@x', 'a-2@x', 'a@y']],
  ['Swarm', { 'p_db.1': 'db', 'p_db.2': 'db', 'p_web.1': 'web' }, ['p_db.1', 'p_db.2', 'web']],
])('names: %s', (_, containers, names) => {
  expect(namesOf(containers)).toEqual(names);
});

const sources = assignLogReplicaNames([
  { index: 0, container: 'p-background-worker-1', service: 'background-worker' },
  { index: 1, container: 'p-background-worker-2', service: 'background-worker' },
  { index: 2, container: 'p-db-1', service: 'db' },
]);

test('a service selects the logs of all its replicas, and a replica only its own', () => {
  const selected = (name: string) => sources.filter((source) => isLogSourceSelected(source, [name])).map(logSourceName);
  expect(selected('background-worker')).toEqual(['background-worker-1', 'background-worker-2']);
  expect(selected('background-worker-2')).toEqual(['background-worker-2']);
});

test('a narrow log gutter keeps the number of a replica', () => {
  const gutter = createLogGutter(sources, { columns: 0 } as Parameters<typeof createLogGutter>[1], 80, null);
  expect(sources.map(({ index }) => gutter.nameOf(index))).toEqual(['backgrou…-1', 'backgrou…-2', 'db']);
});

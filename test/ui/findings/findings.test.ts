import { expect, test } from 'vitest';
import { createReason } from '../../../source/model/member-reasons.ts';
import { formatQuote } from '../../../source/model/quotes.ts';
import { healthySnapshot, stopped, withChanges } from '../../helpers/snapshots.ts';
import { action, fakeActions } from '../screens/fake-actions.ts';
import { openScreen, viewOf } from '../screens/screen.ts';

const view = viewOf(withChanges(healthySnapshot(), stopped('etcd3')));

test("f offers the action that fixes the cause, and Enter only opens that action's dialog", async () => {
  const start = action({ id: 'container.start', label: 'Start', description: '' });
  const actions = { ...fakeActions(), list: () => [start] };
  const screen = await openScreen({ view, actions });
  screen.type('f');
  await screen.until(/Enter: Start etcd3[\s\S]*etcd\.member-down/);
  screen.type('\r');
  await expect.poll(() => actions.calls).toEqual(['preview container.start etcd3']);
});

const markCutOff = (container: (typeof view.snapshot.containers)[number]) =>
  container.service === 'etcd3' ? { ...container, startsCutOff: true as const } : container;

test.for([
  ['several members are down', withChanges(view.snapshot, stopped('redis2'))],
  ['a stopped member has no network', { ...view.snapshot, containers: view.snapshot.containers.map(markCutOff) }],
] as const)('f offers one plan if %s', async ([, snapshot]) => {
  const start = action({ id: 'container.start', label: 'Start', description: '' });
  const startAll = action({ id: 'stack.up', label: 'Start all', description: '', scope: 'stack' });
  const actions = { ...fakeActions(), list: () => [start, startAll] };
  const screen = await openScreen({ view: viewOf(snapshot), actions });
  screen.type('f');
  await screen.until(/action +Enter: /);
  screen.type('\r');
  await expect.poll(() => actions.calls).toEqual(['preview stack.up paws']);
});

test('f shows the diagnosis of a failed start, and does not offer another start', async () => {
  const explanations = [
    { code: 'etcd.member-down', member: 'etcd3', quote: 'not found', diagnosis: 'it has CRLF' } as const,
  ];
  const evidence = {
    at: 0,
    entryPoints: [],
    limits: [],
    recurringLogLines: [],
    unchecked: [],
    reasons: [],
    explanations,
  };
  const actions = {
    ...fakeActions(),
    list: () => [action({ id: 'container.start', label: 'Start', description: '' })],
  };
  const screen = await openScreen({ view: viewOf({ ...view.snapshot, evidence }), actions });
  screen.type('f');
  expect(await screen.until(/CRLF[\s\S]*etcd\.member-down/)).not.toContain('Enter: Start');
});

test.for([
  ["a peer's log", { author: 'etcd1', text: 'lost the connection' }, [], 'container.start etcd3'],
  [
    'its own log, while another member is down too',
    { author: 'etcd3', text: 'bad flag' },
    [stopped('redis2')],
    'stack.up paws',
  ],
] as const)('f offers a start beside a quote from %s', async ([, quote, changes, expected]) => {
  const explanations = [
    { code: 'etcd.member-down', member: 'etcd3', quote: formatQuote(quote), quotes: [quote] } as const,
  ];
  const evidence = {
    at: 0,
    entryPoints: [],
    limits: [],
    recurringLogLines: [],
    unchecked: [],
    reasons: [],
    explanations,
  };
  const start = action({ id: 'container.start', label: 'Start', description: '' });
  const startAll = action({ id: 'stack.up', label: 'Start all', description: '', scope: 'stack' });
  const actions = { ...fakeActions(), list: () => [start, startAll] };
  const screen = await openScreen({ view: viewOf(withChanges({ ...view.snapshot, evidence }, ...changes)), actions });
  screen.type('f');
  await screen.until(/etcd. logs: [\s\S]*action +Enter: /);
  screen.type('\r');
  await expect.poll(() => actions.calls).toEqual([`preview ${expected}`]);
});

test.for([60, 120])('before the first inspection, the header does not say OK at %i columns', async (columns) => {
  const screen = await openScreen({ size: [columns, 24], view: { ...viewOf(), awaitsInspection: true } });
  expect(await screen.until(/CHECKING .*clients/)).not.toContain('OK');
  screen.type('f');
  await screen.until(/still being checked/);
});

test('in read-only mode, the fix can only be copied', async () => {
  const screen = await openScreen({ view, readOnly: true });
  screen.type('fc');
  expect(await screen.until(/copied/)).not.toContain('Enter:');
  expect(screen.raw()).toContain('\x1b]52;c;');
});

const migrate = "Run the application's migrations on db, or correct the name.";

test.for([
  [migrate, ['seed backend', 'migrate backend'], 'migrate in backend'],
  [migrate, ['migrate etcd1', 'db:migrate backend'], 'db:migrate in backend'],
  [migrate, ['migrate etcd1'], 'migrate in etcd1'],
  [migrate, ['migrate etcd1', 'db:migrate etcd2'], undefined],
  [migrate, ['migrate:reset backend', 'make-migration backend'], undefined],
  [migrate, ['migrate etcd3'], undefined],
  ['Complete or undo the failed migration.', ['migrate backend'], undefined],
] as const)('for the fix "%s" and the commands %j, f offers %s', async ([fix, names, expected]) => {
  const commands = names
    .map((text) => text.split(' '))
    .map(([name = '', service = '']) => ({ name, service, run: 'true' }));
  const reasons = [createReason('containers.client-errors', 'degraded', 'backend', 'backend fails', fix)];
  const report = { ...view.report, verdict: { level: 'degraded', reasons } } as const;
  const consoles = { find: () => Promise.reject(new Error('nothing may run')), listCommands: () => commands };
  const screen = await openScreen({ view: { ...view, report }, actions: fakeActions(), consoles });
  screen.type('f');
  expect(/Enter: Run (.*) …/.exec(await screen.until(/Cause and fix/))?.[1]).toBe(expected);
});

import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import type { ProbedMember } from '../../../source/model/by-system.ts';
import type { MemberRowBase } from '../../../source/model/report.ts';
import type { Snapshot } from '../../../source/model/snapshot.ts';
import { memberNameColumn, memberTable } from '../../../source/systems/contract/pane.ts';
import type { System } from '../../../source/systems/system.ts';
import { cell } from '../../../source/text/plain-table.ts';
import { healthySnapshot, silent, withChanges } from '../../helpers/snapshots.ts';
import { undiscoverable } from '../../systems/find/undiscoverable.ts';

/**
 * Registers two invented systems that appear nowhere but in the system list. Other test files in this process have
 * their own module instances and see the real list.
 */
const list = '../../../source/systems/systems.ts';
let openScreen: typeof import('./screen.ts').openScreen;
let viewOf: typeof import('./screen.ts').viewOf;
beforeAll(async () => {
  vi.resetModules();
  vi.doMock(list, async (original) => {
    const listed = await original<typeof import('../../../source/systems/systems.ts')>();
    // Remove the real optional systems, which would otherwise take the first pane keys.
    for (const name of ['haproxy', 'pgbouncer', 'postgres']) Reflect.deleteProperty(listed.systems, name);
    Object.assign(listed.systems, { gate: extraSystem('gate', 'Gate'), pool: extraSystem('pool', 'Pool') });
    return listed;
  });
  ({ openScreen, viewOf } = await import('./screen.ts'));
}, 60_000);
afterAll(() => {
  vi.doUnmock(list);
  vi.resetModules();
});

type Members = readonly ProbedMember<object>[];
type Part = { readonly verdict: 'ok' | 'down'; readonly members: readonly MemberRowBase[] };
const membersOf = (snapshot: Snapshot, name: string) => (snapshot as unknown as Record<string, Members>)[name];

function extraSystem(name: string, title: string): System {
  const partOf = (report: object) => (report as Record<string, Part | null | undefined>)[name] ?? null;
  return {
    title,
    purpose: { kind: 'store' },
    discovery: undiscoverable,
    assess(snapshot) {
      const members = membersOf(snapshot, name)?.map(
        (member): MemberRowBase => ({ ...member, reading: member.reading.status, ageMs: 0 }),
      );
      const verdict = members?.some(({ reading }) => reading !== 'ok') ? 'down' : 'ok';
      return members === undefined ? null : { report: { verdict, members } as Part, reasons: [] };
    },
    changes: () => [],
    status: async () => ({ facts: () => [], columns: ['MEMBER'], cells: ({ name }) => [cell(name)] }),
    metrics: [],
    peerReports: (_, self) => [['patroni1', `was polled by ${self}`]],
    probes: {},
    operations: () => Promise.reject(new Error('this system has no operations')),
    pane: {
      title,
      key: { label: name, help: `Go to the ${title} pane` },
      present: (report) => partOf(report) !== null,
      content(view, options) {
        const { verdict, members } = partOf(view.report) ?? { verdict: 'ok', members: [] };
        const columns = [memberNameColumn<MemberRowBase>(() => false)];
        const table = memberTable(name as never, { columns, rows: members }, view, options);
        return { level: verdict, facts: [], sections: [table], emptyMessage: 'no members' };
      },
    },
  };
}

/** Returns the view of a stack with the given number of members of each extra system. */
function viewWithExtraSystems(amounts: { readonly gate?: number; readonly pool?: number }, base = healthySnapshot()) {
  const [model] = base.etcd ?? [];
  const named = (name: string, amount: number) =>
    Array.from({ length: amount }, (_, index) => ({
      ...model,
      name: `${name}${index + 1}`,
      container: `paws-${name}`,
    }));
  const members = Object.entries(amounts).map(([name, amount]) => [name, named(name, amount)]);
  return viewOf({ ...base, ...Object.fromEntries(members) });
}

test.each([
  [200, 60],
  [120, 40],
  [80, 24],
  [60, 15],
])('draws two extra systems at %i×%i', async (columns, rows) => {
  const screen = await openScreen({ size: [columns, rows], view: viewWithExtraSystems({ gate: 4, pool: 2 }) });
  await expect(`${screen.text()}\n`).toMatchFileSnapshot(`further-${columns}x${rows}.txt`);
});

test.each([
  [80, 24],
  [60, 15],
])('a focused extra system is expanded at %i×%i', async (columns, rows) => {
  const screen = await openScreen({ size: [columns, rows], view: viewWithExtraSystems({ gate: 4, pool: 2 }) });
  screen.type('6');
  await expect(`${await screen.until(/gate3/)}\n`).toMatchFileSnapshot(`further-focused-${columns}x${rows}.txt`);
});

test('an extra system has a key and a pane only if the stack contains it', async () => {
  const screen = await openScreen({ view: viewOf() });
  expect(screen.text()).not.toMatch(/Gate|Pool/);
  screen.type('46\r');
  await screen.until(/redis1 ── Redis/);
  screen.type('?');
  expect(await screen.until(/the containers pane/)).not.toMatch(/Go to the Gate pane/);
  screen.show(viewWithExtraSystems({ gate: 1 }));
  expect(await screen.until(/6 +Go to the Gate pane/)).not.toMatch(/Go to the Pool pane/);
});

test('a member of an extra system shows peer reports in its details, and the header shows when the system is down', async () => {
  const screen = await openScreen({ view: viewWithExtraSystems({ pool: 2 }) });
  expect(screen.text().split('\n')[0]).not.toMatch(/pool/);
  screen.type('7j\r');
  expect(await screen.until(/pool2 ── Pool/)).toMatch(/patroni1 +was polled by pool2/);
  screen.show(viewWithExtraSystems({ pool: 2 }, withChanges(healthySnapshot(), silent('etcd1', 20_000))));
  await screen.until(/pool ✖/);
});

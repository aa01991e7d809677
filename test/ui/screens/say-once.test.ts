import { describe, expect, test } from 'vitest';
import { formatDrillPlan } from '../../../source/commands/drill/plan-text.ts';
import { drillCatalogue } from '../../../source/drills/plan/catalogue.ts';
import { emptyDrillFacts } from '../../../source/drills/plan/facts.ts';
import { planDrill } from '../../../source/drills/plan/plan.ts';
import { explainVerdict } from '../../../source/drills/report/summary-view.ts';
import type { Incident } from '../../../source/model/incident.ts';
import { assessSnapshot } from '../../../source/stack/assess.ts';
import { systemNames } from '../../../source/systems/by-system.ts';
import { eventOf } from '../../helpers/events.ts';
import { printRuns } from '../../helpers/print-reports.ts';
import { proxySnapshot } from '../../helpers/proxies.ts';
import { done, fakeDrills, lane, report, result } from './fake-drills.ts';
import { openScreen, viewOf } from './screen.ts';

const sizes = [
  [120, 40],
  [80, 24],
  [60, 15],
] as const;
const count = (text: string, part: string | RegExp): number => text.split(part).length - 1;

const snapshot = proxySnapshot();
const leaderKill = drillCatalogue.find(({ id }) => id === 'patroni-leader-kill');
if (leaderKill === undefined) throw new Error('the catalogue has no patroni-leader-kill');
const plan = planDrill(leaderKill, { snapshot, report: assessSnapshot(snapshot) }, emptyDrillFacts);

const app = 'http://127.0.0.1:8080/health';
const downtimes = { patroni: 21_900, haproxy: 22_200, pgbouncer: 22_600 };
const systems = Object.entries(downtimes).map(([system, ms]) =>
  result({
    system,
    outageMs: ms,
    predicted: plan.predictions[system] ?? result().predicted,
    phases: { ...result().phases, writableMs: ms },
    lane: {
      ...lane(`${'a'.repeat(30)}${'f'.repeat(ms / 100)}${'a'.repeat(310 - ms / 100)}`),
      sliceMs: 100,
      fromMs: -3_000,
    },
  }),
);
const passes = Object.entries(downtimes).map(
  ([system, ms]) => `${system}: writable after ${ms / 1_000} s (target 60 s, predicted 18.5–25.5 s), no data loss.`,
);
const throughProxies = report({
  systems,
  apps: [{ app, requests: 316, failed: 212, slowestMs: 163, outageMs: 22_400, backMs: 22_300, ownMs: 0, why: null }],
  why: [...passes, `${app} recovered after 22.3 s, together with its databases.`].join(' '),
});
const clientLanes = [{ name: app, lane: lane(`${'a'.repeat(8)}${'f'.repeat(89)}${'a'.repeat(30)}`) }];

/** Checks what the screen and the command have in common. */
function expectSaidOnce(text: string): void {
  const failedGlyph = '✖';
  for (const part of ['21.9 s', '22.2 s', '22.6 s', '22.4 s', 'patroni2 → patroni1', 'synchronous_commit'])
    expect([part, count(text, part)]).toEqual([part, 1]);
  expect(text).not.toContain('22.3 s');
  expect(text).not.toMatch(/PgBounc[^e]|(patroni|haproxy|pgbouncer):/);

  const lanes = text.split('\n').filter((line) => line.includes(failedGlyph.repeat(9)));
  const recoveries = lanes.map((line) => line.lastIndexOf(failedGlyph));
  expect(lanes.map((line) => /\w+/.exec(line)?.[0])).toEqual(['Patroni', 'HAProxy', 'PgBouncer', 'App']);
  expect(Math.max(...recoveries) - Math.min(...recoveries)).toBeLessThanOrEqual(3);
  expect(count(text, / 0 +(?:5|10) s /)).toBe(1);
}

describe('the result of a drill through two proxies', () => {
  test.each(sizes)('leads with one row for each entry point at %i×%i', async (columns, rows) => {
    const drills = fakeDrills();
    drills.setProgress({ ...done(throughProxies), clientLanes });
    const screen = await openScreen({ size: [columns, rows], drills, view: viewOf(snapshot) });
    screen.type('!');
    const text = await screen.until(/PASSED/);

    expect(text).toMatch(/PASSED.*\n.*ENTRY POINT.*\n.*Patroni .*\n.*HAProxy .*\n.*PgBouncer +22\.6 s +0 of 412 +60 s/);
    if (rows >= 24) expectSaidOnce(text);
    if (rows >= 40) expect(text).toMatch(/accepts writes[\s\S]*Timeline/);
    await expect(`${text}\n`).toMatchFileSnapshot(`drill-proxies-${columns}x${rows}.txt`);
  });

  test('says each figure once in the terminal', () => {
    const text = printRuns('terminal', [throughProxies], { width: 100, clientLanes: [clientLanes] });
    expectSaidOnce(text);
    expect(count(text, 'the lease of')).toBe(1);
    expect(text).toMatchSnapshot();
  });

  test('keeps every failure and doubt in its reason', () => {
    const problems = [
      'haproxy: 3 of 412 acknowledged writes lost (synchronous: on).',
      'pgbouncer: downtime (RTO) was 22.6 s (limit 22 s).',
      'The stack is not fully healed.',
    ];
    const why = explainVerdict({ ...throughProxies, why: [...problems, ...passes].join(' ') });
    expect(why).toBe(problems.join(' ').replace('haproxy', 'HAProxy').replace('pgbouncer', 'PgBouncer'));
  });

  test('leaves out the sentence of an older report too', () => {
    const why = 'patroni writable after 21.9 s (target 60 s, predicted 18.5–25.5 s), no data loss.';
    expect(explainVerdict({ ...throughProxies, why })).toBe('');
  });

  test('has a row for a Service', () => {
    const services = [{ service: 'pg-rw', system: 'patroni', outageMs: 25_100, acked: 90, lost: 2 }];
    const text = printRuns('terminal', [{ ...throughProxies, services }], { color: false, width: 80 });
    expect(text).toMatch(/^ {2}Service pg-rw +25\.1 s +2 of 90 +60 s/m);
  });
});

test('a plan explains the lease once, and then what each proxy adds', async () => {
  const drills = fakeDrills();
  drills.setPlans([plan]);
  const screen = await openScreen({ drills, view: viewOf(snapshot) });
  screen.type('!');
  const menu = await screen.until(/PgBouncer reconnects/);
  screen.type('\r');
  const dialog = (await screen.until(/Type patroni2/)).replace(/[\s\S]*?Predicted Patroni/, '');

  for (const text of [formatDrillPlan(plan), menu, dialog])
    for (const step of ['the lease of', 'HAProxy’s health checks', 'PgBouncer reconnects'])
      expect([step, count(text, step)]).toEqual([step, 1]);
});

test.each(drillCatalogue)('the list calls $id by the words of the command line', ({ id, label, title = label }) => {
  const words = id.split('-').filter((word) => !systemNames.some((system) => system === word));
  expect(title.toLowerCase().split(' ')).toEqual(expect.arrayContaining(words));
});

describe('the overview of a stack with proxies', () => {
  test.each(sizes)('labels each pane with the key that selects it at %i×%i', async (columns, rows) => {
    const screen = await openScreen({ size: [columns, rows], view: viewOf(snapshot) });
    expect(screen.text()).toMatch(/1 Containers.*2 etcd.*3 Patroni.*6 HAProxy.*7 PgBouncer ─+ 4 clients.*v Timeline/s);
    await expect(`${screen.text()}\n`).toMatchFileSnapshot(`proxies-${columns}x${rows}.txt`);
  });

  test('puts the proxies side by side, and accounts for every container', async () => {
    const screen = await openScreen({ view: viewOf(snapshot) });
    expect(screen.text()).toMatch(/6 HAProxy.*7 PgBouncer/);
    expect(count(screen.text(), / running +healthy /)).toBe(3);
    expect(screen.text()).toContain('15 running · 12 in other panes');
  });
});

test('the timeline and the events explain their marks only if they have them', async () => {
  const view = viewOf(snapshot);
  const screen = await openScreen({ view });
  expect(screen.text()).not.toMatch(/incident|‹/);

  const event = eventOf({ id: -1, at: snapshot.at - 60_000, text: 'patroni1 killed' });
  const incident: Incident = {
    id: event.id,
    system: 'patroni',
    from: event.at,
    to: snapshot.at,
    cause: null,
    affected: [],
    phases: result().phases,
    outageMs: 0,
    outageSince: null,
    open: [],
    events: [event.id],
  };
  screen.show({ ...view, events: [event], incidents: [incident] });
  await screen.until(/Timeline .*│ incident · ‹ before start/);
  screen.type('v');
  await screen.until(/Events .*│ incident · ‹ before start/);
});

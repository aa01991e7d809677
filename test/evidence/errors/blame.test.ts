import { expect, test } from 'vitest';
import { readClientSettings } from '../../../source/config/clients/variables.ts';
import { explainExit } from '../../../source/evidence/advise/client-fixes.ts';
import { hasJustCrashedWith } from '../../../source/evidence/classify/collector.ts';
import type { ErrorGroup } from '../../../source/evidence/classify/error-list.ts';
import { judgeClients } from '../../../source/evidence/judge/clients.ts';
import { isOneClientsPassword } from '../../../source/evidence/judge/links.ts';
import { judgeApplication } from '../../../source/evidence/links/applications.ts';
import type { LinkStack, Server } from '../../../source/evidence/links/stack.ts';
import type { ErrorRow } from '../../../source/model/errors.ts';
import type { EntryPointRow, Evidence } from '../../../source/model/evidence.ts';
import type { Link } from '../../../source/model/link.ts';
import { toContainerDetails } from '../../../source/platform/docker/details.ts';
import { assessSnapshot } from '../../../source/stack/assess.ts';
import { healthySnapshot } from '../../helpers/snapshots.ts';

const snapshot = healthySnapshot();
const toError = (fields: Partial<ErrorRow>) =>
  ({
    client: 'web',
    member: null,
    address: null,
    log: null,
    isOngoing: true,
    lastAt: snapshot.at,
    ...fields,
  }) as ErrorRow;

test("a pooler's recent failure to log in explains its entry point", () => {
  const evidence = { reasons: [] } as unknown as Evidence;
  const context = { snapshot, report: assessSnapshot(snapshot), evidence, findInitError: () => null };
  const error = toError({ kind: 'login', member: 'pool', text: 'server login failed: wrong password type' });
  expect(judgeClients([error], context).explanations).toMatchObject([
    { code: 'pgbouncer.entry-point-failed', member: 'pool' },
  ]);
  expect(judgeClients([{ ...error, lastAt: snapshot.at - 120_000 }], context).explanations).toBeUndefined();
});

test('a client that exited with a rejected password is to be started once its link has no problem', () => {
  const text = 'password authentication failed for user "shop"';
  const error = toError({ kind: 'login', protocol: 'postgres', text });
  function advise(problem: Link['problem']): string | undefined {
    const links = [{ client: 'web', system: 'postgres', member: 'db', state: 'failing', problem }];
    const evidence = { reasons: [], links } as unknown as Evidence;
    const context = { snapshot, report: assessSnapshot(snapshot), evidence, findInitError: () => null };
    return explainExit('web', error, context).fix;
  }
  expect(advise(null)).toContain('start web again');
  expect(advise({ step: 'login', text: '', fix: '' })).toBeUndefined();
});

test("a shared login's rejected password is one link's failure only while another client works", () => {
  const shared = { system: 'postgres', member: 'db', login: 'shop@shop' };
  const row = {
    ...shared,
    result: 'failed',
    detail: 'password authentication failed for user "shop"',
  } as EntryPointRow;
  const working = { ...shared, variable: 'URL', state: 'connected', problem: null } as Link;
  const wrong: Link = { ...working, state: 'failing', problem: { step: 'login', text: '', fix: '' } };
  expect(isOneClientsPassword(row, [wrong, working])).toBe(true);
  expect(isOneClientsPassword(row, [working])).toBe(false);
  expect(isOneClientsPassword(row, [wrong, { ...wrong, state: 'connected' }])).toBe(false);
  expect(isOneClientsPassword({ ...row, detail: 'sorry, too many clients already' }, [wrong, working])).toBe(false);
});

test.for([
  ['its first crash', 1, [99], 102, true],
  ['a crash that it has got over', 1, [99], 111, false],
  ['a slow crash loop', 2, [80, 99], 118, true],
  ['a slow crash loop that has ended', 2, [80, 99], 126, false],
  ['a restart by the user', 0, [99], 102, false],
  ['an unrelated exit', 1, [90], 102, false],
  ['a retry in the new run', 1, [101], 102, false],
] as const)('a client that started at second 100, after %s', ([, restarts, errorSeconds, now, expected]) => {
  const details = toContainerDetails({ Name: 'web' });
  const container = { ...details.container, state: 'running', restarts, startedAt: 100_000 } as const;
  const seconds = errorSeconds.map((second) => ({ at: second * 1_000 }));
  const group = { seconds, last: seconds.at(-1) } as ErrorGroup;
  expect(hasJustCrashedWith({ ...details, container, lastExitAt: 99_500 }, group, now * 1_000)).toBe(expected);
});

test.for([
  [0, []],
  [5, ['containers.client-errors']],
] as const)('a routine error before the start of a client with %i restarts gives %j', ([restarts, codes]) => {
  const web = { name: 'web', service: 'web', restarts, startedAt: snapshot.at - 1_000 };
  const containers = snapshot.containers.slice(0, 1).map((container) => ({ ...container, ...web }));
  const evidence = { reasons: [] } as unknown as Evidence;
  const state = { snapshot: { ...snapshot, containers }, report: assessSnapshot(snapshot) };
  const log = { container: 'web', at: snapshot.at - 2_000 };
  const error = toError({ kind: 'constraint', protocol: 'postgres', member: 'db', text: 'duplicate key', log });
  const { reasons } = judgeClients([error], { ...state, evidence, findInitError: () => null });
  expect(reasons.map(({ code }) => code)).toEqual(codes);
});

test('an error without an address is not blamed on an external address beside a wrong one', async () => {
  const server = { name: 'redis', system: 'redis', ports: [6379] } as unknown as Server;
  const problem = { step: 'name', text: '', fix: '' } as const;
  const targets = readClientSettings({ A: 'redis://localhost', B: 'redis://10.0.0.9' }).map((settings) => ({
    settings,
    routes: [{ server, port: 6379, ...(settings.variable === 'A' ? { problem } : { isExternal: true as const }) }],
  }));
  const application = { client: toContainerDetails({ Name: 'web' }), targets, connections: new Map() };
  const errors = [toError({ kind: 'refused', protocol: 'redis', text: 'ECONNREFUSED' })];
  const judged = await judgeApplication(application, errors, { snapshot } as LinkStack, async ({ error }) => ({
    problem: error === undefined ? null : problem,
  }));
  expect(judged.map(({ link }) => link.state)).toEqual(['failing', 'not-checked']);
});

test.for([
  [0, 'idle'],
  [5, 'failing'],
] as const)('a running client with a flawed URL and %i restarts is %s', async ([restarts, state]) => {
  const server = { name: 'db', system: 'postgres', ports: [5432] } as unknown as Server;
  const targets = readClientSettings({ A: 'postgres://me:a#b@db' }).map((settings) => ({
    settings,
    routes: [{ server, port: 5432 }],
  }));
  const details = toContainerDetails({ Name: 'web' });
  const container = { ...details.container, state: 'running', restarts, startedAt: snapshot.at - 1_000 } as const;
  const application = { client: { ...details, container }, targets, connections: new Map([[server, 0]]) };
  const check = async () => ({ problem: { step: 'url', text: '', fix: '' } }) as const;
  expect(await judgeApplication(application, [], { snapshot } as LinkStack, check)).toMatchObject([
    { link: { state } },
  ]);
});

test.for([
  [0, 'login', 'failing'],
  [0, null, 'idle'],
  [1, 'login', 'connected'],
] as const)('after a last rejection, a client with %i connections and the problem %s is %s', async (given) => {
  const [count, step, state] = given;
  const server = { name: 'db', system: 'postgres', ports: [5432] } as unknown as Server;
  const routes = [{ server, port: 5432 }];
  const targets = readClientSettings({ A: 'postgres://me:secret@db' }).map((settings) => ({ settings, routes }));
  const application = { client: toContainerDetails({ Name: 'web' }), targets, connections: new Map([[server, count]]) };
  const rejection = toError({ kind: 'login', protocol: 'postgres', text: '', isOngoing: false, isLastResult: true });
  const judged = await judgeApplication(application, [rejection], { snapshot } as LinkStack, async ({ error }) => ({
    problem: error === undefined || step === null ? null : { step, text: '', fix: '' },
  }));
  expect(judged).toMatchObject([{ link: { state } }]);
});

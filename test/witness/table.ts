/** Runs every command and action beside the witness. Each image has its own test file, so that they run in parallel. */
import { rmSync } from 'node:fs';
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import type { OwnProject } from '../changes/compose/own-project.ts';
import { docker } from '../helpers/stack.ts';
import { runsLongScenarios } from '../setup/long-scenarios.ts';
import { commandRows } from './command-rows.ts';
import type { Row } from './row.ts';
import { screenRows } from './screen-rows.ts';
import { createServers, type Tools } from './servers.ts';
import { type Ending, endings, type Route, routes, User } from './user.ts';
import { type Aspect, Witness, waitUntil } from './witness.ts';

export const rows: readonly Row[] = [...commandRows, ...screenRows];

/** One is logged for each of the two databases and each tunnel. Consoles and actions open tunnels of their own. */
const maxGreetings = 8;

/** The pairing of endings with images and routes shifts from row to row. Perl matters only to consoles. */
function isSelected(row: Row, tools: Tools, route: Route, ending: Ending): boolean {
  if (tools === 'perl' && !(row.isConsole && row.coverage === 'each image')) return false;
  if (!runsLongScenarios()) return route === 'tunnel' && ending === row.inGate;

  const turn = rows.indexOf(row) + endings.indexOf(ending);
  if (row.coverage === 'once') return tools === 'bash' && route === 'tunnel' && ending === 'normally';
  if (route !== (row.onlyRoute ?? routes[turn % 2])) return false;
  return row.coverage === 'each image' || tools === (turn % 4 < 2 ? 'bash' : 'busybox');
}

async function end(row: Row, user: User, ending: Ending): Promise<void> {
  const { terminal } = user;
  if (ending === 'with SIGKILL') await terminal.close();
  if (ending === 'with SIGHUP' && !user.hasExited) terminal.hangUp();
  if (ending === 'with Ctrl+C' && !user.hasExited) await pressCtrlC(row, user);

  const isFinished = ending === 'normally' || (ending === 'with Ctrl+C' && row.isConsole);
  if (isFinished) await row.finish?.(user);
  await waitUntil(() => user.hasExited).catch(() => expect.unreachable(`still running\n${terminal.screen()}`));
  if (isFinished) expect(row.exitCodes ?? [0], terminal.screen()).toContain((await terminal.exit).code);
}

async function pressCtrlC({ isConsole }: Row, { terminal }: User): Promise<void> {
  const countLines = (screen: string): number => screen.trimEnd().split('\n').length;
  const before = countLines(terminal.screen());
  terminal.press('^C');
  if (isConsole) await terminal.waitFor((screen) => countLines(screen) > before && /([$#]|paws-top)\s*$/.test(screen));
}

/** Brings back the three services, and no others. */
async function bringUp(project: OwnProject): Promise<void> {
  const filters = { label: [`com.docker.compose.project=${project.name}`, 'com.docker.compose.oneoff=False'] };
  for (const { Id, State, Names } of await docker.listContainers({ all: true, filters })) {
    if (State === 'paused') await docker.getContainer(Id).unpause();
    if (!/^\/own-\w+-(db|cache|web)-1$/.test(String(Names))) await docker.getContainer(Id).remove({ force: true });
  }
  await project.compose('up --detach');
}

export function testTable(tools: Tools): void {
  let project: OwnProject;
  let witness: Witness;
  let isIntact = false;
  beforeAll(async () => {
    project = await createServers(tools);
    witness = new Witness(project);
  });
  afterAll(async () => {
    await witness.close();
    await project.remove();
  });

  async function runRow(row: Row, route: Route, ending: Ending): Promise<void> {
    const user = new User(project, witness, route);
    onTestFinished(async () => {
      await user.close();
      await user.waitForHelpers();
      rmSync(String(user.env.XDG_STATE_HOME), { recursive: true, force: true });
    });
    if (!isIntact || (await project.running()).length !== 3) await bringUp(project);
    isIntact = false;
    await witness.seed();
    await row.prepare?.(user);
    await witness.begin();

    await row.start(user);
    await end(row, user, ending);
    await row.afterExit?.(user, ending);
    await user.waitForHelpers();

    const mayDiffer: Aspect[] = ['greetings', ...(row.mayDiffer ?? [])];
    // The engine may still be carrying out the last request of an interrupted change.
    if (mayDiffer.includes('containers')) await vi.waitFor(() => bringUp(project), 60_000);
    // Ending in the middle of a poll resets its connection.
    if (ending !== 'normally' || screenRows.includes(row)) mayDiffer.push('disconnects');
    const expectNoChange = async (): Promise<void> => {
      const unexpected = await witness.listChanges(mayDiffer);
      expect(unexpected.length, unexpected.join('\n')).toBe(0);
    };
    await vi.waitFor(expectNoChange, { timeout: 15_000, interval: 500 });

    const log = await witness.readLogs();
    if (row.mustShow) expect(log).toContainEqual(expect.stringMatching(row.mustShow));
    if (!mayDiffer.includes('statements'))
      expect(log.filter((entry) => entry.startsWith('greetings')).length).toBeLessThanOrEqual(maxGreetings);
    isIntact = true;
  }

  for (const row of rows) {
    for (const route of routes) {
      for (const ending of endings.filter((candidate) => isSelected(row, tools, route, candidate)))
        test(`${row.name} (${route}), ended ${ending}`, () => runRow(row, route, ending));
    }
  }
}

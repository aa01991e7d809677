/** Times the daily keys on a project of daily.ts, from the press until the screen shows the result. */
import { openTerminal } from '../helpers/pty.ts';
import { quantile } from './quantile.ts';

/** `compose` is the command that shows the same. The keys act on the first row. */
type KeyRow = { readonly key: string; readonly shows: RegExp; readonly leave: string; readonly compose?: string };

export const keyRows: readonly KeyRow[] = [
  { key: 'l', shows: /Logs ──.*│ +\d\d:\d\d:\d\d/s, leave: 'Esc', compose: 'logs --tail 100' },
  { key: 'r', shows: /restart +as requested/, leave: 'Esc', compose: '--dry-run restart cache' },
  { key: 'S', shows: /stop +as requested/, leave: 'Esc', compose: '--dry-run stop cache' },
  { key: 'U', shows: /There is nothing to apply/, leave: 'Esc', compose: '--dry-run up --detach' },
  { key: 'e', shows: /# *$/, leave: '^D', compose: 'exec cache true' },
  { key: 'E', shows: /(6379>|=#) *$/, leave: '^D', compose: 'exec cache redis-cli ping' },
  { key: 'V', shows: /save a new snapshot/, leave: 'Esc' },
  { key: 'x', shows: /Recreate/, leave: 'Esc' },
  { key: 'f', shows: /Cause and fix/, leave: 'Esc' },
];

/** Returns each row's median in ms. The first round loads the code, and does not count. */
export async function timeKeys(
  { path, env }: { readonly path: string; readonly env: NodeJS.ProcessEnv },
  cwd: string,
  rounds: number,
): Promise<readonly number[]> {
  const terminal = openTerminal({ command: process.execPath, args: [path], cwd, env });
  const samples = keyRows.map((row) => ({ ...row, times: [] as number[] }));
  try {
    await terminal.waitFor(/\bOK\b/, 60_000);
    for (let round = 0; round <= rounds; round++) {
      for (const { key, shows, leave, times } of samples) {
        const pressedAt = terminal.press(key);
        const shownAt = await terminal.waitFor((screen) => shows.test(screen.trimEnd()), 30_000);
        if (round > 0) times.push(shownAt - pressedAt);
        terminal.press(leave);
        await terminal.waitFor(/Containers.* q quit/s, 30_000);
      }
    }
    return samples.map(({ times }) => quantile(times, 0.5) ?? 0);
  } finally {
    await terminal.quit();
  }
}

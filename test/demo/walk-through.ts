import type { Stage } from './stage.ts';

/** The chapters of the walkthrough, which become markers in the recording. */
export const chapters = [
  'overview',
  'panes',
  'detail',
  'logs',
  'events',
  'time travel',
  'drills',
  'doctor',
  'profiles',
  'help',
] as const;

/**
 * A tour of the main screens on a healthy stack, without captions. One fault is injected before the tour starts, so
 * that there is history to show.
 */
export async function walkThrough(stage: Stage, injectFault: () => Promise<void>): Promise<void> {
  const { cue, press, type, watch, waitFor, screen } = stage;
  const chapter = (name: (typeof chapters)[number]) => cue(`chapter ${name}`);
  const overview = (shown: string) => !/ PAST /.test(shown) && / OK .*╭1 Containers.*v Timeline.* q quit/s.test(shown);
  // Wait for Esc to take effect: a key sent right after it would be read as Alt plus that key.
  const back = async () => {
    if (!overview(screen())) await press('Esc', overview);
  };
  /** Returns a condition that is met once this part of the screen has changed. */
  const hasChanged = (part: RegExp) => {
    const before = part.exec(screen())?.[0];
    return (shown: string) => (part.exec(shown)?.[0] ?? before) !== before;
  };

  await waitFor((shown) => overview(shown) && /patroni\d ★ +leader +running/.test(shown), 30_000);
  await injectFault();
  await waitFor(overview, 60_000);
  cue('cut');
  chapter('overview');
  await watch(3);

  chapter('panes');
  for (const pane of ['2', '3', '4', '5']) {
    await press(pane, overview);
    await watch(1);
  }

  chapter('detail');
  await press('4', overview);
  await press('Enter', /╭redis\d ── /);
  await watch(3);
  await press('PgDn', hasChanged(/\d+–\d+ of \d+/));
  await watch(2);
  await back();

  chapter('logs');
  await press('l', /╭Logs ── /);
  await watch(2);
  await press('/', /Esc/);
  await type('sync');
  await press('Enter', /\d match/);
  await watch(2);
  await press('Esc', (shown) => !/\d match/.test(shown));
  await back();

  chapter('events');
  await press('v', /╭Events ── /);
  await watch(4);
  await back();

  chapter('time travel');
  for (const key of ['[', '.', '.', '.', ',', ']']) {
    await press(key, hasChanged(/ PAST \S+| q quit/));
    await watch(1);
  }
  await back();

  chapter('drills');
  await press('!', /Failure drills ── [1-9]\d* drills/, 15_000);
  for (let times = 0; times < 3; times++) {
    await watch(1);
    await press('↓', hasChanged(/── [a-z]+-[\w:-]+ ─/));
  }
  await watch(1);
  await back();

  chapter('doctor');
  await press('D', /╭Doctor ── \d+ checks/, 15_000);
  await watch(3);
  await back();

  chapter('profiles');
  await press('P', / Profiles ── /);
  await watch(3);
  await back();

  chapter('help');
  await press('?', /Go to the next pane/);
  await watch(2);
  await press('PgDn', hasChanged(/\d+–\d+ of \d+/));
  await watch(2);
  await back();
}

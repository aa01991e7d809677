import type { Stage } from './stage.ts';

const drill = 'patroni-leader-kill';
const topology = /^╭.{0,4}Topology/m;

/** The demo's second part: shows the included stack, kills the Patroni leader, and follows the failover. */
export async function leaderKill(stage: Stage): Promise<void> {
  const { cue, press, type, watch, waitFor, screen } = stage;
  await waitFor((shown) => isAllHealthy(shown) && / cpu +\d/.test(shown), 30_000);
  cue('cut');
  cue('say The included stack: its roles, and how many members each system can lose');
  await watch(3);
  await press('T', topology);
  cue('say Who replicates from whom, and where the writes go');
  cue('hold 2000');

  cue('say Kill the Patroni leader, for real');
  await press('!', /Failure drills ── [1-9]\d* drills/, 15_000);
  cue('hold 600');
  await type('patroni leader kill');
  await waitFor(new RegExp(`READY │\\n.*\\byes │[^]*── ${drill} ─`), 15_000);
  cue('say The plan predicts the downtime before anything happens');
  cue('hold 1800');
  await press('Enter', /Type patroni\d and press Enter/);
  // The application is discovered in the background, and the plan should show it.
  await waitFor(/\/ready/);
  const target = /Type (patroni\d) and press Enter/.exec(screen())?.[1] ?? '';
  cue('say Type the member name to confirm');
  await type(target);
  cue('hold 900');
  await press('Enter', new RegExp(`Drill ── ${drill}`));
  cue('say Test writes run throughout the drill');
  cue('speed 2');
  await waitFor(/ recovering · \d+\.\d s since the fault/, 30_000);
  cue('speed 1');
  cue(`say ${target} has been killed`);
  await waitFor(/ recovering · [2-9]\.\d s since the fault/, 30_000);

  await press('Esc', topology);
  cue(`say No member accepts writes until the lease of ${target} expires`);
  await watch(2);
  cue('speed 8');
  await waitFor(/drill (\S+ )?1[0-9] s/, 30_000);
  await press('!', new RegExp(`Drill ── ${drill}`));
  await waitFor(/etcd +patroni\d holds the leader key/, 60_000);
  cue('speed 5');
  cue('say A new leader is elected, and writes resume');
  await waitFor(/ (PASSED|FAILED|INCONCLUSIVE) · /, 90_000);
  if (!/ PASSED · /.test(screen())) throw new Error(`the drill did not pass:\n${screen()}`);
  await waitFor(/App +● http\S+ recovered/);
  cue('speed 1');
  cue('say The report: database and application downtime, and data loss');
  cue('hold 4000');
}

const isAllHealthy = (screen: string): boolean =>
  / ● OK /.test(screen) && / 13 running /.test(screen) && /patroni\d ★ +leader +running/.test(screen);

/** The demo's last part: attaches to Gitea, and loses the answer to the UPDATE of its download counter. */
import type { GiteaStack } from '../ui/trace/gitea-stack.ts';
import type { Stage } from './stage.ts';

/** The first attachment builds the relay's image. */
const attachTimeoutMs = 180_000;

export async function traceDownload({ cue, press, waitFor }: Stage, gitea: GiteaStack): Promise<void> {
  await waitFor(/Clients ─+ 1 connected/, 60_000);
  cue('cut');
  cue('say Another project: an unmodified Gitea. One key attaches to it');
  cue('hold 1500');
  cue('speed 3');
  await press('i', /› attach to gitea/, 60_000);
  cue('hold 1500');
  await press('Enter', /ATTACHED to gitea/, attachTimeoutMs);
  cue('speed 1');
  cue('say Download a file, and see its statements');
  await gitea.download();
  await waitFor(/UPDATE "?attachment/);
  cue('hold 2000');
}

export async function loseAnswer({ cue, press, type, waitFor }: Stage, gitea: GiteaStack): Promise<void> {
  cue('say Lose the answer to the UPDATE, as a failover can');
  await press('/', /Esc stop typing/);
  await type('count=');
  await press('Enter', /x cut/);
  await press('x', /Actions ── gitea: UPDATE/);
  cue('hold 2000');
  await press('Enter', /Repeat the action/);
  cue('say Download the file once more');
  cue('hold 1000');
  cue('speed 3');
  await gitea.download();
  await waitFor(/APPLIED TWICE +attachment\.download_count +clean \+1 +cut \+2/, 30_000);
  cue('speed 1');
  cue('say A real bug: one download was counted twice');
  cue('hold 3500');
}

export const detach = ({ press }: Stage): Promise<void> =>
  press('H', (screen) => !/ATTACHED|detaching/.test(screen), 60_000);

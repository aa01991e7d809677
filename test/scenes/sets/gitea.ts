/** Scenes in which the screen attaches to Gitea. */
import { detach, loseAnswer, traceDownload } from '../../demo/lost-answer.ts';
import { startGiteaStack } from '../../ui/trace/gitea-stack.ts';
import { takePicture } from '../pictures.ts';
import { type Defer, defineSet } from '../scene-set.ts';
import { openShell } from '../shell.ts';

const project = 'showpiece';

const start = async (defer: Defer) => ({ shell: openShell(defer, {}), stack: await startGiteaStack(project, defer) });

export const gitea = defineSet(start, {
  trace: ({ shell, stack }) =>
    takePicture(shell, {
      name: 'trace',
      project,
      rows: 16,
      description:
        'After i, the trace lists the statements that Gitea runs for a download, each with its rows and its time.',
      async play(stage) {
        await traceDownload(stage, stack);
        stage.cue('end');
        await detach(stage);
        await stack.download(); // Gitea reconnects only for a request, and the next scene waits for that
      },
    }),

  'trace-cut': ({ shell, stack }) =>
    takePicture(shell, {
      name: 'trace-cut',
      project,
      rows: 16,
      description:
        'APPLIED TWICE: in a clean run, Gitea updates its download counter once. When the answer is lost, it commits the UPDATE a second time.',
      async play(stage) {
        await traceDownload(stage, stack);
        await loseAnswer(stage, stack);
        stage.cue('end');
        await detach(stage);
      },
    }),
});

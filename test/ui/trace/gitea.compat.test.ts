import { expect, onTestFinished, test } from 'vitest';
import { detach, loseAnswer, traceDownload } from '../../demo/lost-answer.ts';
import { recordDemo } from '../../demo/stage.ts';
import { startGiteaStack } from './gitea-stack.ts';

const project = 'trace-gitea';

test('the screen shows that a lost answer makes Gitea count a download twice', async () => {
  const gitea = await startGiteaStack(project, (end) => onTestFinished(end, 120_000));
  await recordDemo({ args: ['--project', project], columns: 120, rows: 40, title: project }, async (stage) => {
    await traceDownload(stage, gitea);
    await loseAnswer(stage, gitea);
    expect(await gitea.countDownloads()).toBe(3);

    await stage.press('qe', /Update on attachment/);
    await detach(stage);
    expect(await gitea.download()).toBe('paid');
  });
});

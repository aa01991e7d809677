import { afterAll, beforeAll, expect, test } from 'vitest';
import { detach, loseAnswer, traceDownload } from '../../demo/lost-answer.ts';
import { recordDemo } from '../../demo/stage.ts';
import { type GiteaStack, startGiteaStack } from './gitea-stack.ts';

const project = 'trace-gitea';
const cleanUps: (() => Promise<void>)[] = [];
let gitea: GiteaStack;

beforeAll(async () => {
  gitea = await startGiteaStack(project, (end) => cleanUps.push(end));
});
afterAll(() => Promise.all(cleanUps.map((cleanUp) => cleanUp())));

test('the screen shows that a lost answer makes Gitea count a download twice', async () => {
  await recordDemo({ args: ['--project', project], columns: 120, rows: 40, title: project }, async (stage) => {
    await traceDownload(stage, gitea);
    await loseAnswer(stage, gitea);
    expect(await gitea.countDownloads()).toBe(3);

    await stage.press('qe', /Update on attachment/);
    await detach(stage);
    expect(await gitea.download()).toBe('paid');
  });
});

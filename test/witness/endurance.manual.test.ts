import { setTimeout as sleep } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { createServers } from './servers.ts';
import { User } from './user.ts';
import { Witness } from './witness.ts';

test('100 runs of status and ten minutes of the screen through the tunnel leave no process', {
  timeout: 2_400_000,
}, async () => {
  const project = await createServers('bash');
  const witness = new Witness(project);
  const user = new User(project, witness, 'tunnel');
  onTestFinished(async () => {
    await user.close();
    await witness.close();
    await project.remove();
  });
  await project.compose('up --detach');
  await witness.seed();
  await witness.begin();

  await user.openScreen(null);
  const tenMinutes = sleep(600_000);
  expect(await witness.listProcesses('cache')).toContainEqual(expect.stringContaining('(cat)'));
  for (let run = 0; run < 100; run++) expect((await user.run('status --json')).stdout).toContain('"redis"');
  await tenMinutes;
  await user.terminal.quit();
  await expect.poll(() => witness.listChanges(['greetings', 'statements', 'disconnects', 'messages'])).toEqual([]);
});

import { PassThrough } from 'node:stream';
import { text } from 'node:stream/consumers';
import { expect, test } from 'vitest';
import { promptForDemo } from '../../../source/commands/recording/offer-demo.ts';

async function answered(typed: string, end = false): Promise<{ yes: boolean; shown: string }> {
  const input = new PassThrough();
  const output = new PassThrough();
  const prompt = promptForDemo(input, output);
  if (end) input.end(typed);
  else input.write(typed);
  const yes = await prompt;
  return { yes, shown: await text(output.end()) };
}

test('Enter, y and yes show the recording', async () => {
  for (const typed of ['\n', 'y\n', 'Yes\n', ' Y \n']) expect((await answered(typed)).yes).toBe(true);
  expect((await answered('\n')).shown).toMatch(/\? \[Y\/n\] $/);
});

test('any other input declines the recording', async () => {
  for (const typed of ['n\n', 'no\n', 'q\n', 'yikes\n']) expect((await answered(typed)).yes).toBe(false);
});

test('end of input without a reply declines the recording', async () => {
  const { yes, shown } = await answered('', true);
  expect(yes).toBe(false);
  expect(shown).toMatch(/\n$/);
});

import { expect, test } from 'vitest';
import { planProjectChange } from '../../../source/actions/project/plan.ts';
import type { PreparedChange } from '../../../source/actions/project/prepare.ts';
import { findQuestion } from '../../../source/actions/project/variants.ts';
import { projectWith, serviceWith } from './facts.ts';

test('the question about an unclear value is shown as a question, and not as a loss', async () => {
  const facts = projectWith([serviceWith('web', ['running'], { unclearVariables: ['MODE'] })]);
  const request = { services: null, starts: 'all', replaces: 'changed' } as const;
  const plan = await planProjectChange(facts, request, async () => ({ hasSucceeded: true, output: '' }));

  const question = findQuestion([{ facts, request, plan } as PreparedChange], '');
  expect(question).toMatchObject({ isQuestion: true, effects: [expect.stringContaining('MODE in web')] });
  expect(question?.losses ?? []).toEqual([]);
});

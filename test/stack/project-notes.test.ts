import { expect, test } from 'vitest';
import { listProjectNotes } from '../../source/stack/project-rules.ts';
import { container, healthySnapshot } from '../helpers/snapshots.ts';

test('an edited and a deleted service each get the command that clears their note', () => {
  const containers = [
    { ...container('web', null), differsFromFile: true },
    { ...container('old', null), differsFromFile: true, isOrphan: true },
  ] as const;
  const project = { profiles: [], inactiveServices: [], upCommand: 'paws-top up --project shop' };
  const notes = listProjectNotes({ ...healthySnapshot({ project }), containers });
  expect(notes.map(({ members, text }) => [members, /`(.+)`/.exec(text)?.[1]])).toEqual([
    [['web'], 'paws-top up --project shop'],
    [['old'], 'paws-top down --project shop --service old'],
  ]);
});

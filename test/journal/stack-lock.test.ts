import { expect, test } from 'vitest';
import { lockForFaults } from '../../source/journal/stack-lock.ts';
import { createTestFolder } from '../helpers/temporary-folder.ts';

/** Without `containers`, it is the whole project. */
type Scope = { readonly project: string; readonly containers?: readonly string[] };

/** Returns a function that takes locks in a new state directory. */
function createLocker() {
  const folder = createTestFolder();
  return (scope: Scope) => lockForFaults({ ...scope, env: { XDG_STATE_HOME: folder } });
}

test.each([
  { what: 'another container', wanted: { project: 'containers', containers: ['b'] } },
  { what: 'another project', wanted: { project: 'shop' } },
])('while a plain container is locked, $what can be locked too', async ({ wanted }) => {
  const lock = createLocker();
  await lock({ project: 'containers', containers: ['a'] });
  await expect(lock(wanted)).resolves.toBeTypeOf('function');
});

test.each([
  {
    what: 'a set with a locked container',
    held: { project: 'containers', containers: ['a', 'b'] },
    wanted: { project: 'containers', containers: ['b', 'c'] },
  },
  {
    what: 'a locked container under another name of its stack',
    held: { project: 'network1', containers: ['a'] },
    wanted: { project: 'network2', containers: ['a'] },
  },
  {
    what: 'a container of a locked stack',
    held: { project: 'network1' },
    wanted: { project: 'network1', containers: ['a'] },
  },
  {
    what: 'the stack of a locked container',
    held: { project: 'network1', containers: ['a'] },
    wanted: { project: 'network1' },
  },
])('$what is busy until the lock is released', async ({ held, wanted }) => {
  const lock = createLocker();
  const release = await lock(held);
  await expect(lock(wanted)).rejects.toMatchObject({ code: 'precondition.busy' });

  await release();
  await expect(lock(wanted)).resolves.toBeTypeOf('function');
});

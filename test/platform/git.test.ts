import { execFileSync } from 'node:child_process';
import { mkdirSync, rmSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { nameCheckout, readBranch, readHeadStamp } from '../../source/platform/git.ts';
import { createTestFolder } from '../helpers/temporary-folder.ts';

/** Without a PATH, git cannot be started, so every answer comes from the files. */
const env = { PATH: '/nonexistent' };

function createRepository() {
  const home = createTestFolder({ 'shop/docker/compose.yaml': '' });
  const root = join(home, 'shop');
  const git = (...args: string[]) =>
    execFileSync('git', ['-C', root, '-c', 'user.name=a', '-c', 'user.email=a@localhost', ...args], { stdio: 'pipe' });
  git('init', '--initial-branch', 'feature/cart');
  git('commit', '--allow-empty', '--message', 'first');
  return { home, root, git };
}

test('the branch is found from a subfolder, through a link, and in a further worktree', async () => {
  const { home, root, git } = createRepository();
  git('worktree', 'add', '-b', 'fix', '../second');
  symlinkSync(join(root, 'docker'), join(home, 'link'));
  const branches = ['shop/docker', 'link', 'second', '.', 'gone'].map((path) => readBranch(env, join(home, path)));
  expect(await Promise.all(branches)).toEqual(['feature/cart', 'feature/cart', 'fix', null, null]);
  expect(nameCheckout({ HOME: home }, join(root, 'docker'))).toBe('~/shop');
});

test('the stamp changes with the branch, and a detached HEAD has none', async () => {
  const { root, git } = createRepository();
  const stamp = readHeadStamp(env, root);
  expect(readHeadStamp(env, root)).toBe(stamp);
  git('switch', '--detach');
  expect(readHeadStamp(env, root)).not.toBe(stamp);
  expect(await readBranch(env, root)).toBeNull();
});

test('a HEAD that is a pipe or a folder is not read', async () => {
  const { root } = createRepository();
  const head = join(root, '.git', 'HEAD');
  for (const create of [() => execFileSync('mkfifo', [head]), () => mkdirSync(head)]) {
    rmSync(head);
    create();
    expect(await readBranch(env, root)).toBeNull();
  }
});

import { existsSync, mkdirSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { observeVariables } from '../../source/platform/compose/project/shell-values.ts';
import { toContainerDetails } from '../../source/platform/docker/details.ts';
import { isSamePath } from '../../source/platform/host-paths.ts';
import { createTestFolder } from '../helpers/temporary-folder.ts';

/** How Docker Desktop reports /var/run/docker.sock in WSL. */
const hashed =
  '/run/desktop/mnt/host/wsl/docker-desktop-bind-mounts/Ubuntu/71329c4cc6e32171553fa81d044eb31d1a3aac52ba9376c4a99f4505c494cf5b';

test.each([
  ['/host_mnt/Users/me/pg', '/Users/me/pg/', true],
  ['/host_mnt/Users/me/pg', '/Users/me/other', false],
  ['/run/desktop/mnt/host/c/shop', '/mnt/c/shop', true],
  [hashed, '/var/run/docker.sock', true],
  [hashed, '/shop/pg', false],
  [undefined, '/shop', false],
])('whether %s is %s', (a, b, expected) => {
  expect(isSamePath(a, b)).toBe(expected);
});

test('links are followed, and the file system decides whether letter case matters', () => {
  const root = createTestFolder();
  mkdirSync(join(root, 'Shop'));
  symlinkSync('Shop', join(root, 'link'));
  expect(isSamePath(join(root, 'link/new'), join(root, 'Shop/new'))).toBe(true);
  expect(isSamePath(join(root, 'shop'), join(root, 'Shop'))).toBe(existsSync(join(root, 'shop')));
});

test.each([
  ['/host_mnt/other', {}, ['/other']],
  [hashed, { 'desktop.docker.io/binds/3/Source': '/other', 'desktop.docker.io/binds/3/Target': '/data' }, ['/other']],
  [hashed, {}, []],
])("the shell's folder behind %s with the labels %j is read as %j", (Source, Labels, expected) => {
  const details = toContainerDetails({ Config: { Labels }, Mounts: [{ Type: 'bind', Source, Destination: '/data' }] });
  const { visible, deviating } = observeVariables({ volumes: ['$DATA:/data'] }, details, { DATA: '/pg' });
  expect(deviating.map(({ value }) => value)).toEqual(expected);
  expect(visible).toHaveLength(expected.length);
});

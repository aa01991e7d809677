/** One repository with two Git worktrees that use the same project name, and the screen's controllers without a terminal. */
import { mkdirSync } from 'node:fs';
import { dirname, join } from 'node:path';
import process from 'node:process';
import { execa } from 'execa';
import { expect, onTestFinished } from 'vitest';
import { startDrillMonitor } from '../../../source/commands/drill/drill-monitor.ts';
import type { ScreenFlags } from '../../../source/commands/flags.ts';
import { openMonitor } from '../../../source/commands/open-monitor.ts';
import { createScreenDependencies } from '../../../source/commands/screen-dependencies.ts';
import { setComposeFlags } from '../../../source/config/startup.ts';
import type { Action, ActionPreview, ActionTarget } from '../../../source/systems/contract/actions/types.ts';
import { listActionTargetPairs } from '../../../source/ui/actions/action-menu-items.ts';
import { createProject } from '../../changes/compose/own-project.ts';
import { defaultScreenFlags } from '../../helpers/flags.ts';
import { cli } from '../../helpers/pty.ts';

/** Commits the files in the first checkout, and adds the worktree `second`. Starts nothing. */
export async function createCheckouts(files: Parameters<typeof createProject>[0]) {
  const project = createProject(files);
  const root = dirname(project.folder);
  const second = join(root, 'second', project.name);
  const outside = join(root, 'outside');
  mkdirSync(outside);
  const git = (...args: string[]) =>
    execa('git', ['-c', 'user.name=test', '-c', 'user.email=test@example.com', ...args], { cwd: project.folder });
  await git('init');
  await git('add', '.');
  await git('commit', '--no-gpg-sign', '--message', 'Start');
  await git('worktree', 'add', second);
  return { ...project, second, outside };
}

function required<T>(value: T | null | undefined): T {
  if (value == null) throw new Error('the screen lacks a controller or a state');
  return value;
}

/** Assembles the screen's monitor and controllers as `cli.ts` does, in this process, for one test. */
export async function openControllers(cwd: string, given: Partial<ScreenFlags> = {}) {
  const { env } = process;
  const previous = process.cwd();
  process.chdir(cwd);
  delete env.PAWS_PROJECT;
  setComposeFlags(env, {});

  const flags = { ...defaultScreenFlags, ...given };
  const program = [process.execPath, cli];
  const monitor = openMonitor({ flags, env, program, isContinuous: true, followsProject: true, checksFolder: true });
  const monitors = [monitor];
  const { dependencies, close } = await createScreenDependencies({
    flags,
    env,
    program,
    version: '0.0.0',
    monitor,
    leftoverFaults: [],
    async openDrillMonitor(scoped) {
      const opened = openMonitor({ flags: scoped, env, ignoresJournal: true });
      monitors.push(opened);
      return startDrillMonitor(opened);
    },
  });
  onTestFinished(async () => {
    await close(() => {});
    await Promise.all(monitors.map(({ stop }) => stop()));
    process.chdir(previous);
  });

  if (flags.readOnly && dependencies.actions === null) throw new Error('cannot use --read-only: no key has an action');
  const actions = required(dependencies.actions);
  const state = () => required(monitor.store.get());
  monitor.start();
  await expect.poll(() => monitor.store.get()?.snapshot.stack).toBeTruthy();
  await expect.poll(() => actions.list().some(({ id }) => id === 'stack.snapshots')).toBe(true);

  /** Returns every action that the palette offers, with its target. */
  function listEntries(): readonly Entry[] {
    const members = state().report.postgres?.members ?? [];
    const rows = state().snapshot.containers.map(({ name, service }) => {
      const member = members.find((row) => row.name === service)?.name ?? null;
      return { name: service ?? name, container: name, member, system: member === null ? null : ('postgres' as const) };
    });
    return listActionTargetPairs(actions.list(), rows, state());
  }

  return {
    monitor,
    state,
    actions,
    drills: required(dependencies.drills),
    consoles: required(dependencies.consoles),
    connections: required(dependencies.connections),
    attach: required(dependencies.attach),
    stacks: required(dependencies.stacks),
    listEntries,
    findEntry: (id: string, name?: string): Entry =>
      required(listEntries().find(({ action, target }) => action.id === id && (name ?? target.name) === target.name)),
    preview: ({ action, target }: Entry, input = '') => actions.preview(action, [target], input, state()),
    /** Confirms the preview with its first choice, and resolves with the final progress. */
    async confirm({ action, target }: Entry, preview: ActionPreview, input = '') {
      actions.start(action, { targets: [target], input, choice: preview.choices[0]?.id ?? '', preview });
      await expect.poll(() => actions.progress.get()?.endedAt, { timeout: 120_000, interval: 10 }).not.toBeNull();
      return required(actions.progress.get());
    },
  };
}

type Entry = { readonly action: Action; readonly target: ActionTarget };

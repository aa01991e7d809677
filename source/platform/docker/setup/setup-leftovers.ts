import { existsSync, readdirSync, rmSync } from 'node:fs';
import { createConnection } from 'node:net';
import { join } from 'node:path';
import { readTextOrNull } from '../../address.ts';

/**
 * Removes files that make dockerd fail or hang after all processes were killed at once: stale pid files (dockerd only
 * checks that the PID exists), a containerd socket with no listener (dockerd assumes containerd runs if the file
 * exists), and the task folders of containers that were starting at the time. Returns the removed paths.
 */
export async function removeStaleDaemonFiles(root: string): Promise<string[]> {
  const stale: string[] = [];
  const dockerPid = join(root, 'var/run/docker.pid');
  const containerdFolder = join(root, 'var/run/docker/containerd');
  if (!isPidFileLive(dockerPid, 'dockerd', root)) stale.push(dockerPid);
  if (!isPidFileLive(join(containerdFolder, 'containerd.pid'), 'containerd', root)) {
    stale.push(...['pid', 'sock', 'sock.ttrpc'].map((suffix) => join(containerdFolder, `containerd.${suffix}`)));
    stale.push(...findUnstartedTasks(join(containerdFolder, 'daemon/io.containerd.runtime.v2.task')));
  }

  const systemSocket = join(root, 'run/containerd/containerd.sock');
  if (existsSync(systemSocket) && (await isAbandoned(systemSocket))) stale.push(systemSocket, `${systemSocket}.ttrpc`);
  const removed = stale.filter((path) => existsSync(path));
  for (const path of removed) rmSync(path, { force: true, recursive: true });
  return removed;
}

/**
 * Finds task folders of containers that had no process yet. containerd cannot clean them up, and every start then fails
 * with "mkdir …: file exists" (tested on containerd 1.6).
 */
function findUnstartedTasks(tasks: string): string[] {
  return listPaths(tasks)
    .flatMap((namespace) => listPaths(namespace))
    .filter((task) => !existsSync(join(task, 'runtime')) && !existsSync(join(task, 'init.pid')))
    .filter((task) => listPaths(join(task, 'rootfs')).length === 0); // otherwise something is mounted there
}

function listPaths(folder: string): string[] {
  return existsSync(folder) ? readdirSync(folder).map((name) => join(folder, name)) : [];
}

function isPidFileLive(pidFile: string, program: string, root: string): boolean {
  const pid = Number.parseInt(readTextOrNull(pidFile) ?? '', 10);
  return pid > 0 && isProcessOf(program, String(pid), root);
}

export function isProgramRunning(program: string, root: string): boolean {
  const proc = join(root, 'proc');
  const pids = existsSync(proc) ? readdirSync(proc).filter((name) => /^\d+$/.test(name)) : [];
  return pids.some((pid) => isProcessOf(program, pid, root));
}

/** Excludes zombies (states Z and X), which keep their name and PID until their parent reaps them (proc_pid_stat(5)). */
function isProcessOf(program: string, pid: string, root: string): boolean {
  const stat = readTextOrNull(join(root, 'proc', pid, 'stat')) ?? '';
  // The file begins like this: 812 (dockerd) S
  const [, name, state = ''] = /^\d+ \((.*)\) (\S)/s.exec(stat) ?? [];
  return name === program && !'ZXx'.includes(state);
}

/** Only a refusal proves that nothing listens. A listener with a full backlog gives EAGAIN (connect(2)). */
function isAbandoned(path: string): Promise<boolean> {
  const socket = createConnection(path);
  return new Promise<boolean>((resolve) => {
    socket.once('connect', () => resolve(false));
    socket.once('error', ({ code }: NodeJS.ErrnoException) => resolve(code === 'ECONNREFUSED'));
  }).finally(() => socket.destroy());
}

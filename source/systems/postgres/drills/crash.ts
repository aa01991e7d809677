import { StackError } from '../../../base/errors.ts';
import { parseInjectionTime } from '../../../platform/faults/network-rules.ts';
import type { ContainerControl } from '../../../platform/platform.ts';
import type { DrillTarget } from '../../contract/drills/types.ts';

/**
 * Kills the postmaster, which is the top-level postgres process. Needs only a shell and /proc. Exits with 3 if
 * there is no postmaster, and with 1 if this user may not kill it.
 */
const script = `
is_postgres() { { read -r comm <"/proc/$1/comm"; } 2>/dev/null && [ "$comm" = postgres ] || [ "$comm" = postmaster ]; }
for folder in /proc/[0-9]*; do
  pid=\${folder#/proc/} parent= comm=
  is_postgres "$pid" || continue
  while read -r key value; do
    if [ "$key" = PPid: ]; then parent=$value; fi
  done <"$folder/status"
  comm=
  is_postgres "$parent" && continue
  kill -9 "$pid" || exit 1
  echo "at $(date +%s.%N)"
  exit 0
done
exit 3`;

/**
 * Sends SIGKILL to the postmaster as the container's user, or else as root. Resolves with the kill time in epoch ms (by
 * the engine's clock if the container's `date` has subsecond precision). Throws `rejected` if the kill fails.
 */
export async function crashPostgres(control: ContainerControl, target: DrillTarget): Promise<number> {
  const before = Date.now();
  const argv = ['sh', '-c', script];
  let { exitCode, output } = await control.command(target.containerId, argv);
  if (exitCode === 1) ({ exitCode, output } = await control.command(target.containerId, argv, { user: '0' }));
  if (exitCode === 0) return parseInjectionTime(output) ?? before;

  const reason = exitCode === 3 ? 'process not found' : output.trim().split('\n').at(-1) || `exit code ${exitCode}`;
  throw new StackError('rejected.kill-failed', `cannot kill the postgres process of ${target.name}: ${reason}`);
}

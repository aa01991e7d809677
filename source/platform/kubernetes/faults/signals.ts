/**
 * Freezes or crashes a container with signals. The kubelet restarts a killed container within seconds, before any
 * failover, so a crash keeps the container's top processes stopped and kills them only when it is undone.
 *
 * The signals come from shell scripts, which normally run in the member's own container. If that has no shell, or its
 * server is process 1, they run in a helper pod that sees the processes of the whole node.
 */

import { StackError } from '../../../base/errors.ts';
import { pollUntilTrue } from '../../../base/wait.ts';
import type { SignalUndo } from '../../faults/undo-steps.ts';
import { cgroupFunction, type ExecTarget, runCommand } from '../commands.ts';
import type { Namespace } from '../namespace.ts';
import type { Pod } from '../objects.ts';
import { findLayout } from '../operators.ts';
import { type Instance, listPodInstances } from '../pods.ts';
import {
  checkHelperPod,
  createHelperName,
  fetchPod,
  helperContainerName,
  helperPod,
  imageOf,
  removeHelperPod,
  shellCommand,
  startHelperPod,
  toolsImage,
} from './helper-pods.ts';
import type { PreparedPodFault } from './kinds.ts';

/** A timer is a background shell that undoes the fault even if paws-top has died. This text marks its command line. */
const timerMark = 'paws-top-timer';

/**
 * The shell functions that the scripts share. A script's $1 is the container's ID when it runs in a helper pod that
 * sees the node's processes, and empty in the container itself. `scan` sets these lists of PIDs:
 * - `all`: the target's processes, except for process 1 and zombies;
 * - `stopped` and `awake`: those of them that are stopped, and the rest;
 * - `nested`: those whose parent is also in `all`;
 * - `timers`: our timers and their children.
 * Inside `scan`, `set --` makes $1 a process's state and $2 its parent (proc_pid_stat(5)).
 */
const prelude = `${cgroupFunction}
id=$1; cgroup_of $$; own=$cgroup
has() { case " $1 " in *" $2 "*) return 0 ;; esac; return 1; }
is_timer() { first=; { read -r first <"/proc/$1/cmdline"; } 2>/dev/null; case $first in *": ${timerMark}") return 0 ;; esac; return 1; }
scan() {
  all= stopped= awake= timers= pairs= nested=
  for folder in /proc/[0-9]*; do
    pid=\${folder#/proc/}
    [ $pid != 1 ] && [ $pid != $$ ] && { read -r stat <$folder/stat; } 2>/dev/null || continue
    set -- \${stat##*) }
    cgroup_of $pid
    [ $1 != Z ] && [ $1 != X ] || continue
    if [ "$cgroup" = "$own" ] && { is_timer $pid || is_timer $2; }; then timers="$timers $pid"; continue; fi
    if [ -z "$id" ]; then [ "$cgroup" = "$own" ]; else case $cgroup in *"$id"*) ;; *) false ;; esac; fi || continue
    all="$all $pid" pairs="$pairs $pid:$2"
    if [ $1 = T ]; then stopped="$stopped $pid"; else awake="$awake $pid"; fi
  done
  for pair in $pairs; do if has "$all" \${pair#*:}; then nested="$nested \${pair%:*}"; fi; done
}`;

/** The timer: it sleeps for $3 seconds, and then sends the signal $2, which undoes the fault, to the stopped processes. */
const timerScript = `: ${timerMark}\n${prelude}\nsleep $3; scan; kill -$2 $stopped`;

/**
 * Starts the timer, stops every process, and for a crash kills the nested ones. Prints `began` after the first signal.
 * $4 is the timer's script. The timer is detached, because the runtime may kill this shell when paws-top disconnects.
 */
const injectScript = `${prelude}
command -v sleep >/dev/null || { echo 'the image has no sleep'; exit 1; }
(trap '' HUP; exec sh -c "$4" sh "$1" $2 $3) </dev/null >/dev/null 2>&1 &
tries=0; until is_timer $!; do tries=$((tries + 1)); [ $tries -lt 20000 ] || { echo 'the timer did not start'; exit 1; }; done
scan; kill -STOP $awake 2>/dev/null; echo began
tries=0
while scan; [ -n "$awake" ] || [ -z "$stopped" ]; do
  tries=$((tries + 1)); [ $tries -lt 50 ] || { echo "these processes did not stop:\${awake:- none was found}"; exit 1; }
  kill -STOP $awake 2>/dev/null
done
[ $2 != KILL ] || [ -z "$nested" ] || kill -KILL $nested 2>/dev/null
exit 0`;

/** Sends the signal $2 to the stopped processes, and ends the timers. Prints `found` if any process was stopped. */
const undoScript = `${prelude}
scan; [ -z "$stopped" ] || { echo found; kill -$2 $stopped 2>/dev/null; }
tries=0
while scan; [ -n "$stopped" ]; do tries=$((tries + 1)); [ $tries -lt 200 ] || exit 1; done
[ -z "$timers" ] || kill -KILL $timers 2>/dev/null
exit 0`;

/**
 * Kills every process except process 1. The container may end at once, so the script prints `began` before it kills. That
 * is safe, because it has checked that it may signal each process, and a permitted SIGKILL cannot fail.
 */
const killScript = `${prelude}
scan; [ -n "$all" ] || { echo 'it has no process besides process 1'; exit 1; }
for pid in $all; do kill -0 $pid 2>/dev/null || [ ! -e /proc/$pid ] || { echo "process $pid belongs to another user"; exit 1; }; done
echo began; kill -KILL $all 2>/dev/null
exit 0`;

/**
 * Exits with 0 if the server can be stopped from inside its container, and with 1 if it is process 1, which no process in
 * its PID namespace can stop (pid_namespaces(7)). A process 1 without a socket is taken for an init.
 */
const firstProcessScript = `${cgroupFunction}
cgroup_of $$; own=$cgroup; cgroup_of 1; [ "$cgroup" = "$own" ] || exit 0
for file in /proc/1/fd/*; do [ ! -S "$file" ] || exit 1; done
[ -e /proc/1/fd/1 ]`;

/** The helper pod's main process. It undoes the fault when the pod ends for any reason, because the timer ends with the pod. */
const helperScript = `${prelude}
trap : TERM; sleep $3 & wait $!
scan; [ -z "$stopped" ] || kill -$2 $stopped`;

/**
 * Builds a helper pod that sees the processes of the member's node, and may signal them. `seconds` is the fault's longest
 * duration. The helper's script and its pod get more time than that, so that the timer can act first.
 */
const buildNodeHelper = (
  { helper, runtimeId, signal, image, imagePullPolicy }: SignalUndo,
  pod: Pod,
  seconds: number,
): object =>
  helperPod({
    name: helper,
    beside: pod,
    image: { image, imagePullPolicy },
    seconds: seconds + 120,
    spec: { hostPID: true, terminationGracePeriodSeconds: 10 },
    command: shellCommand(helperScript, 'sh', runtimeId, signal, String(seconds + 20)),
    securityContext: { runAsUser: 0, capabilities: { drop: ['ALL'], add: ['KILL'] } },
  });

/** Returns the container's ID without its prefix, such as `containerd://`. */
const runtimeIdOf = ({ status }: Instance): string => status?.containerID?.replace(/^.*:\/\//, '') ?? '';

function ineffectiveFaultError(problem: string, output: string): StackError {
  const lastLine = output.trim().split('\n').at(-1);
  return new StackError('rejected.fault-ineffective', `${problem}: ${lastLine}`);
}

/** Resolves with the time at which the fault began, unless its script fails first. */
const waitForBeginning = (began: Promise<number>, script: Promise<void>): Promise<number> =>
  Promise.race([began, script.then(() => began)]);

/** Returns the pod, or null if its container has exited or restarted since the fault was prepared. */
async function fetchPodIfSameRun(namespace: Namespace, { pod: name, runtimeId }: SignalUndo): Promise<Pod | null> {
  const pod = await fetchPod(namespace, name);
  const isSameRun = (candidate: Instance) =>
    runtimeIdOf(candidate) === runtimeId && candidate.status?.state?.running !== undefined;
  return pod !== null && listPodInstances(pod).some(isSameRun) ? pod : null;
}

/** Prepares a freeze or a crash. `signal` is the one that ends the fault: CONT for a freeze, KILL for a crash. */
export async function prepareSignals(
  namespace: Namespace,
  instance: Instance,
  signal: 'CONT' | 'KILL',
  maxMs: number,
): Promise<PreparedPodFault> {
  const { pod, spec, name } = instance;
  const seconds = Math.ceil(maxMs / 1_000);
  const memberContainer = { pod: pod.metadata.name, container: spec.name };

  const { exitCode } = await runCommand(namespace, { ...memberContainer, argv: ['sh', '-c', firstProcessScript] });
  // Exit code 1: the server is process 1. Any other failure: the image has no shell, so the helper cannot use it.
  const isServerFirstProcess = exitCode === 1;
  const needsHelper = exitCode !== 0;
  const helper = needsHelper ? createHelperName('signal') : ''; // the journal stores '' for no helper
  const image = isServerFirstProcess ? imageOf(instance) : toolsImage(namespace.env);
  const runtimeId = runtimeIdOf(instance);
  const undo: SignalUndo = { action: 'signal', ...memberContainer, name, runtimeId, signal, helper, ...image };
  const helperManifest = buildNodeHelper(undo, pod, seconds);

  const remedy = findLayout(pod)?.howToShareProcesses ?? 'set shareProcessNamespace';
  const why = isServerFirstProcess ? `runs its server as process 1 (${remedy} to change that)` : 'has no shell';
  if (needsHelper)
    await checkHelperPod(namespace, helperManifest, `${name} ${why}, so this fault needs a helper pod with hostPID`);

  return {
    undo,
    async inject() {
      if (needsHelper) await startHelperPod(namespace, helper, helperManifest);
      if ((await fetchPodIfSameRun(namespace, undo)) === null)
        throw new StackError(
          'precondition.stack-changed',
          `${name} restarted after the drill was planned; run the drill again`,
        );

      const began = Promise.withResolvers<number>();
      const target = needsHelper ? { pod: helper, container: helperContainerName } : memberContainer;
      const idArgument = needsHelper ? runtimeId : '';
      const argv = ['sh', '-c', injectScript, 'sh', idArgument, signal, String(seconds), timerScript];
      const onOutput = (output: string): void => {
        if (output.includes('began')) began.resolve(Date.now());
      };

      const confirmed = runCommand(namespace, { ...target, argv }, { onOutput }).then(({ exitCode, output }) => {
        if (exitCode !== 0) throw ineffectiveFaultError(`cannot stop ${name}`, output);
      });
      return { at: await waitForBeginning(began.promise, confirmed), confirmed };
    },
  };
}

/** A real crash, with nothing to undo: process 1 restarts the server, or exits so that the kubelet restarts the container. */
export async function prepareProcessKill(namespace: Namespace, instance: Instance): Promise<PreparedPodFault> {
  const { pod, spec, name } = instance;
  const request = { pod: pod.metadata.name, container: spec.name, argv: ['sh', '-c', killScript, 'sh', ''] };
  return {
    undo: null,
    async inject() {
      const began = Promise.withResolvers<number>();
      let hasBegun = false;

      function onOutput(output: string): void {
        hasBegun ||= output.includes('began');
        if (hasBegun) began.resolve(Date.now());
      }

      // The script may end with the container, so its exit code says nothing.
      const confirmed = runCommand(namespace, request, { onOutput }).then(
        ({ output }) => {
          if (!hasBegun) throw ineffectiveFaultError(`cannot crash ${name}`, output);
        },
        (error: unknown) => {
          if (!hasBegun || !(error instanceof StackError)) throw error;
        },
      );
      return { at: await waitForBeginning(began.promise, confirmed), confirmed };
    },
  };
}

/** A replacement helper only runs the undo, so it is built for this short time instead of the fault's duration. */
const replacementSeconds = 30;

/** A replacement helper gets a new name. Otherwise, if it stayed Pending, the undo would assume that the fault never began. */
const replacementNameOf = (helper: string): string => `${helper}-again`;

/** Returns the container of a running helper, and starts a replacement if none runs. */
async function ensureHelper(namespace: Namespace, step: SignalUndo, pod: Pod): Promise<ExecTarget> {
  const replacement = replacementNameOf(step.helper);
  for (const candidate of [step.helper, replacement]) {
    const phase = (await fetchPod(namespace, candidate))?.status?.phase;
    if (phase === 'Running') return { pod: candidate, container: helperContainerName };
  }

  await removeHelperPod(namespace, replacement);
  const manifest = buildNodeHelper({ ...step, helper: replacement }, pod, replacementSeconds);
  await startHelperPod(namespace, replacement, manifest);
  return { pod: replacement, container: helperContainerName };
}

export async function undoSignals(namespace: Namespace, step: SignalUndo): Promise<string | null> {
  const { name, runtimeId, signal, helper } = step;
  const hasHelper = helper !== '';
  const memberContainer = { pod: step.pod, container: step.container };

  let wasStopped = false;
  // Returns true once no process is stopped. Killing the container's last process ends the script too, so after a
  // failure, the next attempt first checks whether the container still runs.
  async function attempt(): Promise<boolean> {
    const pod = await fetchPodIfSameRun(namespace, step);
    if (pod === null) return true;

    const idArgument = hasHelper ? runtimeId : '';
    const argv = ['sh', '-c', undoScript, 'sh', idArgument, signal];

    const onOutput = (output: string): void => {
      wasStopped ||= output.includes('found');
    };

    const target = hasHelper ? await ensureHelper(namespace, step, pod) : memberContainer;
    const result = await runCommand(namespace, { ...target, argv }, { onOutput }).catch((cause: unknown) => {
      // The polling gives up on a `rejected` error, but retries a `closed` one.
      throw cause instanceof StackError ? new StackError('closed', cause.message) : cause;
    });
    return result.exitCode === 0;
  }

  // A helper that never started has stopped nothing, and another one would not start either.
  const firstHelper = hasHelper ? await fetchPod(namespace, helper) : null;
  const hasNeverRun = firstHelper?.status?.phase === 'Pending';
  if (!hasNeverRun)
    await pollUntilTrue(attempt, { intervalMs: 500, timeoutMs: 15_000, what: `no process of ${name} is stopped` });
  if (hasHelper) await Promise.all([helper, replacementNameOf(helper)].map((pod) => removeHelperPod(namespace, pod)));
  if (!wasStopped) return null;
  return signal === 'KILL' ? `${name} was killed, and restarts` : `${name} resumed`;
}

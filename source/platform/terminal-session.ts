/**
 * Runs a console in a container so that it can be ended from outside, and leaves no orphan.
 *
 * The engine does not hang up an exec's terminal when its client goes. An orphan passes to PID 1, which is often the
 * server itself: Redis never reaps it, and PostgreSQL takes its death by a signal for a crash, and ends every session
 * (postmaster.c, CleanupBackend). So the console runs below a supervising shell, which adopts orphans if the image has
 * Perl. Otherwise, children are ended before their parents.
 *
 * PostgreSQL also takes an exit status above 1 for a crash. There, the parent of a job that outlives the console becomes
 * the job's "keeper": it lets the exec's first process exit, passes to PID 1 in the job's place, and exits with 0 after the job.
 */
import { StackError } from '../base/errors.ts';
import type { ConsoleUndo } from './faults/undo-steps.ts';
import { type Platform, requireCapability } from './platform.ts';

/**
 * Perl code that calls prctl(PR_SET_CHILD_SUBREAPER), which a shell cannot do; the setting survives execve (prctl(2)).
 * It forks first, because the engine's exec session lasts as long as its first process. That process exits when the
 * child does, or earlier with the status that the child prints. `%calls` has prctl's system call number for each
 * architecture, and 36 is PR_SET_CHILD_SUBREAPER.
 */
const adoptScript = `pipe(STATUS, REPORT) && defined($child = fork) or exit 1;
if ($child) {
  $SIG{$_} = 'IGNORE' for qw(HUP INT QUIT);
  close REPORT;
  exit $status if defined($status = <STATUS>);
  wait; exit($? & 127 ? 128 + ($? & 127) : $? >> 8);
}
open STDOUT, '>&REPORT';
%calls = (x86_64 => 157, aarch64 => 167); $call = $calls{(split /-/, $Config{archname})[0]};
$call && syscall($call, 36, 1, 0, 0, 0) == 0 or exit 1; exec @ARGV if @ARGV`;

/** Makes the supervisor that follows it adopt orphans. Alone, it exits with 0 if that is possible. */
export const adoptOrphansCommand: readonly string[] = ['env', 'PERL_BADLANG=0', 'perl', '-MConfig', '-e', adoptScript];

/**
 * Shell functions that end a console's processes. They are passed on in the variable PAWS_TOP_END.
 *
 * - `read_stat PID` sets variables from proc_pid_stat(5). `nohup` is 1 if the process ignores SIGHUP.
 * - `list_pairs` sets `pairs` to the `PID:PARENT` of each process that may be ended, and `parents` to every parent.
 * - `signal_below PID GROUP NAME` signals the descendants of that process. SIGCONT stands for "do not end it yet".
 * - `end_below PID ADOPTS` repeats that for 15 rounds of 0.2 s, and fails if a descendant remains. It sends SIGHUP, and
 *   from round 10 on SIGKILL. It sets `top` to PID, `own` to that process's session, and `together` to ADOPTS. While
 *   `together` is false, a parent is not ended before its children. It turns true in round 5, except below PostgreSQL.
 *
 * `end_below` follows these rules:
 *
 * - Like a closing terminal, it spares what was started with nohup, and daemons. Node.js stops ignoring SIGHUP, so such
 *   a job is also recognised by its streams, which nohup takes off the terminal.
 * - psql first gets SIGINT, which cancels its statement. The server would keep the locks until that ends.
 * - A script's step is never ended alone, because the script would go on with the next. Below PostgreSQL, a script
 *   therefore finishes unless orphans are adopted. An interactive shell's job differs by having a process group of its own.
 * - SIGURG, which is ignored by default, makes our interactive shell exit after its job, and SIGINT makes it reap one.
 * - Unless orphans are adopted, the parent of a spared job is not killed. At its prompt, bash handles SIGURG only after SIGINT.
 */
const endFunctions = `read_stat() {
  read -r stat <"/proc/$1/stat" || return 1
  name=\${stat#*\\(}; name=\${name%\\)*}; set -- \${stat##*\\) }
  state=$1 parent=$2 group=$3 session=$4 nohup=$((\${31} & 1)) traps_urg=$((\${32} >> 22 & 1))
}
is_below_postgres() { read_stat 1 && [ "\${name#post}" != "$name" ]; }
list_pairs() {
  pairs= parents=
  for path in /proc/[0-9]*; do
    read_stat "\${path#/proc/}" || continue
    parents="$parents:$parent "
    [ $nohup = 0 ] || [ $state = Z ] || continue
    [ $path = /proc/$group ] && [ $path/fd/0 -ef /dev/null ] && [ ! $path/fd/2 -ef /proc/$top/fd/2 ] && continue
    [ $parent = $top ] && [ $session != $own ] || pairs="$pairs\${path#/proc/}:$parent "
  done
}
signal_below() {
  for pair in $pairs; do
    pid=\${pair%:*}
    [ "\${pair#*:}" = $1 ] && read_stat $pid || continue
    found=1 signal=HUP
    [ "$round $name" != "0 psql" ] || signal=INT
    [ $round -lt 10 ] || signal=KILL
    if [ $together = false ]; then
      kill -URG $pid
      case $parents in *":$pid "*) [ "$name $traps_urg" = "bash 1" ] && signal=INT || signal=CONT; esac
      case $pairs in *":$pid "*) signal=CONT; esac
      [ $group != "$2" ] || [ "$3" = psql ] || signal=CONT
      [ $state != Z ] || [ $group = "\${2:-$group}" ] || kill -INT $1
    fi
    kill -$signal $pid; kill -CONT $pid
    signal_below $pid $group "$name"
  done
}
end_below() {
  top=$1 together=$2 round=0
  read_stat $top || return 0
  own=$session
  while [ $round -lt 15 ]; do
    found=; list_pairs; signal_below $top "" ""
    [ "$found" ] || return 0
    sleep 0.2; round=$((round + 1))
    [ $round = 5 ] && ! is_below_postgres && together=true
  done
  return 1
} 2>/dev/null`;

/**
 * Shell functions for the jobs that outlive a console below PostgreSQL (see the header). `leave_shell` is the exit trap
 * of an interactive shell: it ends the shell's jobs, and then keeps or awaits those that remain.
 *
 * - `become_keeper RELEASE` replaces the shell, which drops its job control and its token. RELEASE ends the exec.
 * - Within a trap, a bare `return` would give the status from before the trap (POSIX, return).
 * - `wait` knows only the shell's own jobs, but a shell reaps every child while it waits for a subshell.
 * - A nested shell cannot return to its caller without exiting, so it waits in the foreground.
 */
const keepFunctions = `find_job() {
  for job in /proc/[0-9]*; do read_stat "\${job#/proc/}" && [ $parent = $$ ] && return 0; done
} 2>/dev/null
needs_keeper() { is_below_postgres && find_job; } 2>/dev/null
become_keeper() {
  export PAWS_TOP_END
  exec $shell -c 'eval "$PAWS_TOP_END"; keep_jobs "$1"' paws-top "$1"
}
keep_jobs() {
  trap '' HUP INT QUIT TERM PIPE
  exec </dev/null >/dev/null 2>&1
  eval "$1"
  while find_job; do
    while [ -e $job ]; do (sleep 1); done
  done
  exit 0
}
leave_shell() {
  trap '' URG; trap : INT
  end_below $$ false || wait
  needs_keeper || return 0
  [ $PPID = $supervisor ] && kill -0 $supervisor 2>/dev/null && become_keeper "kill -USR1 $supervisor"
  echo "paws-top: waiting for this shell's jobs; Ctrl+C leaves them to PostgreSQL, which restarts if one fails"
  wait
}`;

/** An interactive shell exits without waiting for its jobs. Bash takes these traps from PROMPT_COMMAND, and others from ENV. */
const installShellTraps = `traps='trap exit URG; trap "set +eu; unset IFS; eval \\"\\$PAWS_TOP_END\\"; leave_shell" EXIT'
export PAWS_TOP_END PROMPT_COMMAND="$traps; $PROMPT_COMMAND"
if [ -z "$BASH" ]; then exec 9<<END
$traps; ENV='$ENV'; [ ! -r "\\$ENV" ] || . "\\$ENV"
END
export ENV=/proc/self/fd/9; fi`;

/** Without adoption, a daemon passes straight to PID 1, as it does after `docker exec`. */
const warnOfDaemons = `case $1 in *sh|busybox) (eval "$PAWS_TOP_END"; is_below_postgres) 2>/dev/null &&
echo 'paws-top: PostgreSQL is PID 1, and restarts if a daemon that you start here fails; "init: true" prevents that'; esac`;

/**
 * Returns the command line that runs `argv` below a supervisor. The script's first line has the token by which it is
 * found, and its $1 is the shell functions. With `adoptsOrphans`, stdout is the status pipe of `adoptScript`, so the
 * script moves that to descriptor 8, and writes to the terminal through stderr.
 */
export function superviseCommand({ shell, token, adoptsOrphans }: ConsoleUndo, argv: readonly string[]): string[] {
  const script = `# paws-top ${token}
PAWS_TOP_END="PATH='$PATH' shell='${shell.join(' ')}' supervisor=$$; $1"; shift; trap : HUP INT QUIT
${adoptsOrphans ? 'exec 8>&1 >&2' : `${warnOfDaemons}\n${installShellTraps}`}
(exec "$@" 8>&-); code=$?
eval "$PAWS_TOP_END"; end_below $$ ${adoptsOrphans}
${adoptsOrphans ? 'needs_keeper && become_keeper "echo $code >&8"' : ''}
exit $code`;
  const functions = `${endFunctions}\n${keepFunctions}`;
  return [...(adoptsOrphans ? adoptOrphansCommand : []), ...shell, '-c', script, 'paws-top', functions, ...argv];
}

/** Like `superviseCommand`, but for a program on pipes. It adds nothing to the streams or the variables. */
export const supervisePipedCommand = ({ shell, token }: ConsoleUndo, argv: readonly string[]): string[] => [
  ...shell,
  '-c',
  `# paws-top ${token}\ntrap : HUP INT QUIT; (exec "$@"); exit $?`,
  'paws-top',
  ...argv,
];

/**
 * Finds the supervisor with the token $1, and ends its descendants unless they may finish ($3). Prints `ended`, `running`
 * or `absent`. `read` drops the null bytes between a command line's arguments.
 */
const endScript = `${endFunctions}
for path in /proc/[0-9]*; do
  { read -r line <$path/cmdline; } 2>/dev/null && [ "\${line##*# paws-top }" = "$1" ] || continue
  if [ $3 = false ] && end_below "\${path#/proc/}" $2; then echo ended; else echo running; fi
  exit
done
echo absent`;

/** Ends a console and says so; null if it had ended already. @throws StackError `rejected.undo-ineffective` while it runs */
export async function endTerminalSession(platform: Platform, undo: ConsoleUndo): Promise<string | null> {
  const { container, name, shell, token, adoptsOrphans, mayFinish } = undo;
  const state = (await platform.inspect(container))?.container.state;
  if (state !== 'running' && state !== 'paused') return null;

  const argv = [...shell, '-c', endScript, 'sh', token, String(adoptsOrphans), String(mayFinish)];
  const { exitCode, output } = await requireCapability(platform, 'control').command(container, argv);
  const lines = output.split('\n');
  if (lines.includes('absent')) return null;
  if (lines.includes('ended')) return `${name} ended`;
  if (!lines.includes('running')) throw new StackError('rejected', `its shell exited with status ${exitCode}`);

  const message = `${name} is still running, although its terminal was closed; let it finish before you repeat it`;
  throw new StackError('rejected.undo-ineffective', message);
}

import { clip, plural } from '../base/format.ts';
import { shell } from '../base/quoting.ts';
import { findLastError } from '../logs/last-error.ts';
import type { Finding } from '../model/finding.ts';
import { findCopySource } from '../systems/advice/copy-source.ts';
import { isCrashLooping } from '../systems/advice/facts-logs.ts';
import { findCrashCause, knownCrashCauses } from '../systems/advice/restart-causes.ts';
import { createFinding, type DoctorCheck } from '../systems/contract/diagnosis/check.ts';
import type { DoctorFacts } from '../systems/contract/diagnosis/doctor-facts.ts';
import { type JudgedContainer, judgeContainers } from './judged-containers.ts';
import { explainOutage } from './same-problem.ts';

/** Detects containers in a crash loop, and infers the cause from their last log lines. */
export const crashLoopChecks: readonly DoctorCheck[] = [
  {
    id: 'containers.restart-loop',
    what: 'no container is in a crash loop',
    why: 'The engine keeps restarting the container, but it never becomes ready, so its cluster is missing a member.',
    fix: 'Read the container’s log: paws-top logs SERVICE.',
    source: 'docs.docker.com/engine/containers/start-containers-automatically',
    find: (facts) => findRestartLoops(facts).map((finding) => explainOutage(finding, facts)),
  },
];

/**
 * A container's `lastLogLines` are undefined if its log was not requested, and null if it could not be read. They also
 * exist for stopped containers and broken replicas, which other checks report.
 */
function findRestartLoops(facts: DoctorFacts): readonly Finding[] {
  const { lastLogLines, stackState } = facts;
  return judgeContainers(facts).flatMap((judged) => {
    const { name, service, replica, restarts, exitCode } = judged.container;
    const lines = lastLogLines[name];
    if (lines === undefined || !isLooping(judged, facts)) return [];

    const crash = findCrashCause(lines ?? [], knownCrashCauses, findCopySource(stackState?.report, name));
    const cause = crash?.cause ?? describeExit(exitCode);
    const line = crash?.line ?? findLastError(lines ?? []) ?? lines?.at(-1);
    const noLogText =
      lines === null ? 'cannot read the container’s log' : 'the container logged nothing before it exited';
    const causeSuffix = cause === null ? '' : `: ${cause}`;
    const text = `the container keeps restarting (${plural(restarts, 'restart')})${causeSuffix}`;
    const how = line === undefined ? noLogText : `log line: ${clip(line.trim(), 200)}`;
    const fix = crash ?? `Read the container’s log: ${shell`paws-top logs ${replica ?? service ?? name}`}`;
    return [{ ...createFinding('containers.crash-loop', 'bad', name, text, how, fix), quotesLog: line !== undefined }];
  });
}

/**
 * Whether a container is in a crash loop, even if it is running now. An inspection observes the exits of containers
 * that are not members, and `problem` then has the answer. For members, and before the first inspection, the restart
 * count and the uptime decide.
 */
function isLooping({ container, problem }: JudgedContainer, { stackState }: DoctorFacts): boolean {
  const areExitsObserved = container.role === null && stackState?.snapshot.evidence?.services !== undefined;
  if (problem === 'restarting') return true;
  if (areExitsObserved || container.state !== 'running') return false;
  return isCrashLooping(container, stackState?.snapshot.at ?? container.startedAt ?? 0);
}

/** The exit codes of a shell that cannot run its command (POSIX, Shell Command Language, 2.8.2). */
const shellExitDescriptions: Readonly<Record<number, string>> = {
  126: 'its command is not executable (exit code 126)',
  127: 'its command was not found (exit code 127)',
};

/** Describes an exit code. `code` is null unless the container was inspected after it exited and before it restarted. */
const describeExit = (code: number | null): string | null =>
  code === null ? null : (shellExitDescriptions[code] ?? `it exits with code ${code}`);

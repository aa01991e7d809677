import { clip, plural } from '../base/format.ts';
import { withReplicaNames } from '../engine/replicas.ts';
import type { ContainerDetails } from '../engine/types.ts';
import type { Check, CheckProblem } from '../systems/kit/check.ts';
import { isCrashLooping } from '../systems/kit/facts-logs.ts';
import { findRestartCause } from '../systems/kit/restart-causes.ts';
import type { DoctorFacts } from './facts-types.ts';

/** Detects containers in a crash loop, and infers the cause from their last log lines. */
export const restartChecks: readonly Check[] = [
  {
    id: 'containers.restart-loop',
    area: 'containers',
    what: 'no container starts again and again',
    why: 'The engine starts it for ever, and it never gets to work: its cluster has one member less.',
    mend: 'Read its log: paws-top logs SERVICE.',
    source: 'docs.docker.com/engine/containers/start-containers-automatically',
    find: findRestartLoops,
  },
];

/** `lastLines` also covers stopped containers and members that follow no primary; other checks report those. */
function findRestartLoops({ containers, lastLines, seen }: DoctorFacts): readonly CheckProblem[] {
  return withReplicaNames(containers).flatMap(({ container }) => {
    const { name, service, replica, restarts, startedAt } = container;
    const lines = lastLines[name];
    if (lines === undefined || !isCrashLooping(container, seen?.snapshot.at ?? startedAt ?? 0)) return [];
    const found = findRestartCause(lines ?? []);
    const cause =
      found?.cause ??
      describeLastExit(
        seen?.snapshot.containers.find((each) => each.name === name),
        container,
      );
    const line = found?.line ?? lines?.at(-1);
    const noLogText = lines === null ? 'what it said last could not be read' : 'it said nothing before it ended';
    const problem: CheckProblem = {
      level: 'bad',
      subject: name,
      text: `it starts again and again (${plural(restarts, 'restart')})${cause === null ? '' : `: ${cause}`}`,
      how: line === undefined ? noLogText : `it said: ${clip(line.trim(), 200)}`,
    };
    return [{ ...problem, mend: found?.mend ?? `Read its log: paws-top logs ${replica ?? service ?? name}` }];
  });
}

/** The exit codes of a shell that cannot run its command (POSIX, Shell Command Language, 2.8.2). */
const shellExitDescriptions: Readonly<Record<number, string>> = {
  126: 'its command cannot be run (exit code 126)',
  127: 'its command is not there (exit code 127)',
};

/** Describes the last exit code, if one of the samples was taken between two starts. */
function describeLastExit(
  ...samples: readonly (Pick<ContainerDetails['container'], 'exitCode'> | undefined)[]
): string | null {
  const code = samples.map((sample) => sample?.exitCode).find((found) => found != null);
  return code === undefined || code === null ? null : (shellExitDescriptions[code] ?? `it ends with exit code ${code}`);
}

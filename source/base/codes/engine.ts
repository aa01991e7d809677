import type { CodeRows } from './row.ts';

/** The codes of the findings about the platform, and about paws-top itself. */
export const engineCodes = {
  'engine.unavailable': {
    levels: ['unknown'],
    meaning: 'No container engine has answered since paws-top started.',
    fix: 'Start Docker or Podman, or select another engine with `--host`.',
  },
  'engine.disconnected': {
    levels: ['unknown'],
    meaning: 'The connection to the container engine was lost.',
    fix: 'Start the engine, or repair the connection to it; paws-top keeps reconnecting.',
  },
  'engine.host-unreachable': {
    levels: ['unknown'],
    meaning: "One of the stack's hosts does not answer, so the state of its containers is unknown.",
    fix: 'Check the host and the connection to it.',
    kind: 'host',
  },
  'engine.node-lost': {
    levels: ['degraded'],
    meaning: 'A Kubernetes node is not ready or does not answer the API server, so its pods cannot be reached.',
    fix: 'Check the node.',
    kind: 'host',
  },
  'engine.not-permitted': {
    levels: ['unknown'],
    meaning: 'A Kubernetes permission is missing, so something is not checked.',
    fix: 'Bind the role that the text names.',
    see: 'platforms.md#permissions',
  },
  'engine.container-not-inspected': {
    levels: ['unknown'],
    meaning:
      'The engine lists a container, but does not return its details or its processes. paws-top uses the last ones, if it has any, and keeps asking.',
    fix: 'Wait if the engine is busy. Otherwise see what `docker inspect` says about the container.',
  },
  'engine.watch-failed': {
    levels: ['unknown'],
    meaning:
      'The Kubernetes API server fails to list or watch some objects, such as Services, so they are not checked.',
    fix: 'Check the API server, and any proxy in front of it; paws-top keeps trying.',
  },
  'engine.discovery-failed': {
    levels: ['unknown'],
    meaning: "The engine answers, but the stack's members could not be discovered.",
    fix: 'Find the step that fails with: paws-top status --debug debug.log',
  },
  'engine.untrusted-file': {
    levels: ['unknown'],
    meaning: 'A project file lists members, but you have not trusted it, so they are not contacted.',
    fix: 'To watch only those members, name the file with --config. Or see what it would contact, and decide: paws-top trust allow',
    see: 'security.md#what-paws-top-trusts',
  },
  'engine.untrusted-certificate': {
    levels: ['unknown'],
    meaning: 'The server at your address has a certificate that cannot be verified, so it got no login.',
    fix: "Give its CA with `--sslrootcert`, skip the check with `--sslmode require`, or accept it with `paws-top trust allow` if the fingerprint is your server's.",
    see: 'own-stack.md#tls',
  },
  'engine.inspection-failed': {
    levels: ['unknown'],
    meaning: "The inspection hung or ended with an unexpected error, so only the members' own status is known.",
    fix: 'Try again, and report the error if it recurs.',
    see: 'verdicts.md#inspections',
  },
  'engine.assessment-failed': {
    levels: ['unknown'],
    meaning:
      'An internal error keeps paws-top from judging the stack. The tables show the last state that it could judge.',
    fix: 'Report the error with a debug log: paws-top status --debug debug.log',
    see: 'troubleshooting.md#report-a-bug',
  },
  'engine.internal-error': {
    levels: ['unknown'],
    meaning: 'An internal error has stopped a task that the verdict depends on. paws-top keeps trying it.',
    fix: 'Report the error with a debug log: paws-top status --debug debug.log',
    see: 'troubleshooting.md#report-a-bug',
  },
  'engine.client-probes-off': {
    levels: ['ok'],
    meaning: '`--no-client-probes` or `client-probes: false` is set, so entry points are not checked.',
    see: 'verdicts.md#entry-points',
  },
  'engine.invalid-config': {
    levels: ['unknown'],
    meaning: 'A configuration file or a flag such as `--cluster` is invalid.',
    fix: 'Correct it as the text describes.',
  },
  'engine.ambiguous-stack': {
    levels: ['unknown'],
    meaning: 'It is unclear which stack you mean.',
    fix: 'Name it with `--project`, or press `C` on the screen.',
    see: 'own-project.md#which-stack',
  },
  'engine.nothing-to-watch': {
    levels: ['unknown'],
    meaning: 'No container of a supported system was found.',
    fix: 'Start your stack, or select it with `--project`. `paws-top up`, or `u` on the screen, starts the included one.',
  },
} as const satisfies CodeRows;

/** Classifies a log message by its words alone. Nothing here knows a particular fault. */

export type Wording =
  /** It says why something failed. */
  | 'reason'
  /** It says that something failed, but not why. */
  | 'failure'
  /** It says only that something else does not answer. */
  | 'absence'
  /** It reports a wait, a refusal to act, or a change of the configuration. */
  | 'state'
  /** It reports the progress of ordinary work. */
  | 'routine'
  | 'plain';

const failurePattern =
  /\b(?:fail(?:ed|s|ure|ing)?|error|fatal|cannot|can't|can not|could not|couldn't|unable|abort\w*|refus\w+|reject\w+|cancell?ed|terminated by signal|wrong|bad|mismatch|corrupt\w*|exceed\w*|limits?|timeout|invalid|insufficient|incompatible)\b/i;

/** The reasons that an operating system, a TLS library or an authorisation gives. They say why, not only what, something failed. */
const reasonPattern =
  /\b(?:denied|not permitted|forbidden|unauthori[sz]ed|authentication failed|not found|no such file|no space left|read-only file system|already in use|out of memory|cannot allocate|too many open files|input\/output error|expired|verify failed|invalid value|unrecognized)\b/i;

/** Redis marks the line of a file that it rejects (src/config.c). */
const rejectedLinePattern = /^\s*>>> '/;

/** These contain words of `reasonPattern`, such as "expired", but mean only that a server is away. */
const absencePattern = /timeout expired|server on socket .{1,300} No such file|lease (?:not found|expired)/i;

/** The wording `absence`: what every program logs as a consequence of another one being away. */
const consequencePattern = new RegExp(
  [
    absencePattern.source,
    'connection (?:refused|reset|broken|closed|lost|timed out)|closed (?:the connection|unexpectedly)|broken pipe|(?<!with )\\bEOF\\b',
    'no route to host|(?:host|network) is unreachable|timed out|(?<!Layer[67] )time-?out|deadline|max retries|no more machines',
    'could not translate host name|name or service not known|name resolution|no such host',
    '(?:lost|closed) .{0,300}connection|connection with \\w+ lost|is not running|(?:not|n.t|(?:failed|unable) to) (?:connect|reconnect|ping|reach)\\b[^:]{0,300}$',
    'communicating with DCS|DCS is not accessible|list of (?:machines|servers)|did not respond|Exception\\(\\)$',
    'unable to (?:connect|reconnect|ping)|leader changed|no leader|sending buffer is full|read response from the server',
    '^\\+[so]down |has no server available|is DOWN, reason: Layer4|waiting for WAL to become|^Retry|^Reconnect',
  ].join('|'),
  'i',
);

const statePattern =
  /\b(?:not|no|waiting|paus\w+|disabled?|enabled|changed|added|removed|issued|set|down|stopping|demot\w+|differ\w*|missing|alarm|ignor\w+|tilt)\b/i;

/** A cluster whose members are all in trouble has no healthy log that would show these to be normal. */
const routinePattern = new RegExp(
  [
    // Patroni's loop, and PostgreSQL.
    '^no action\\.|^Lock owner|^establishing a new|^(?:checkpoint|restartpoint) (?:starting|complete)|accepting connections$',
    '^invalid record length|^database system is shut down|^No PostgreSQL configuration items',
    '^terminating walreceiver process due to|^shutting down$|^Retrying \\(Retry',
    // The traffic of PgBouncer and HAProxy.
    '^stats: |login attempt: |client close request|new connection to server|^Connect from |\\d --(?:--)? \\d+/',
    // Redis and Sentinel.
    'saved on disk|with success|^-[so]down |^(?:PSYNC is|Partial resynchronization) not possible',
  ].join('|'),
);

export function classifyWording(text: string): Wording {
  if (routinePattern.test(text)) return 'routine';
  if (rejectedLinePattern.test(text) || reasonPattern.test(text.replace(absencePattern, ''))) return 'reason';
  if (consequencePattern.test(text)) return 'absence';
  if (failurePattern.test(text)) return 'failure';
  return statePattern.test(text) ? 'state' : 'plain';
}

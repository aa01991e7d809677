/**
 * Turns the problems of links into findings, and excuses the failed probes that only one client's wrong setting
 * explains. A link is a client's connection to a member, as one of the client's variables configures it.
 */
import { formatList } from '../../base/format.ts';
import type { EntryPointRow } from '../../model/evidence.ts';
import type { Finding } from '../../model/finding.ts';
import type { Link } from '../../model/link.ts';
import { createReason } from '../../model/member-reasons.ts';
import { classifyError } from '../../systems/advice/client-errors/classify.ts';
import type { JudgedLink } from '../links/applications.ts';

/**
 * A problem lowers the verdict only while its client fails. Otherwise it is a note, unless the client evidently works.
 * `upCommand` is null unless the clients come from a Compose file.
 */
export function linkReasons(judged: readonly JudgedLink[], upCommand: string | null): readonly Finding[] {
  const works = ({ client, system }: Link): boolean =>
    judged.some(({ link }) => link.client === client && link.system === system && link.state === 'connected');

  const reasons: Finding[] = [];
  for (const { link, error } of judged) {
    const { client, member, address, problem, state } = link;
    if (problem === null || state !== 'failing') continue;

    const text = `${client} cannot use ${member ?? address}: ${problem.text}`;
    // The mistake is in a variable of the Compose file, so the fix also says how to apply the edit.
    const isInDefinition =
      upCommand !== null &&
      !problem.isInProxy &&
      link.variable !== null &&
      ['url', 'name', 'network', 'port', 'writes'].includes(problem.step);
    const reason = createReason(
      'containers.link-failed',
      'degraded',
      client,
      text,
      isInDefinition ? `${problem.fix}\nApply a change to the Compose file with: ${upCommand}` : problem.fix,
    );
    // The error is not quoted for a malformed URL, because a driver that misreads it shows a part of the password as
    // the host.
    reasons.push(error === undefined || problem.step === 'url' ? reason : { ...reason, evidence: [error.text] });
  }

  // A problem of a link that is not failing is only "doubtful", and gets a note. Services often share their variables,
  // so links with the same problem share one note.
  const failures = judged.filter(({ link }) => link.state === 'failing').map(({ link }) => link.problem?.text);
  const doubtful = judged
    .map(({ link }) => link)
    .filter((link) => link.problem !== null && !failures.includes(link.problem.text) && !works(link));
  for (const group of Map.groupBy(doubtful, ({ problem }) => problem?.text).values()) {
    const [first] = group;
    if (first?.problem == null) continue;

    const clients = formatList([...new Set(group.map(({ client }) => client))]);
    const text = `${clients} may be unable to use ${first.member ?? first.address}: ${first.problem.text}`;
    const reason = createReason('containers.link-doubtful', 'ok', first.client, text, first.problem.fix);
    reasons.push({ ...reason, evidence: ['No error shows that it is failing now.'] });
  }
  return reasons;
}

/**
 * Whether a probe's login was rejected only because one client has a wrong password. A login that several clients share
 * is probed with the password of one of them. If another client is connected with it, the entry point itself works.
 */
export function isOneClientsPassword(row: EntryPointRow, links: readonly Link[]): boolean {
  if (row.result !== 'failed' || classifyError(row.detail ?? '')?.kind !== 'login') return false;

  const sharing = links.filter(
    ({ variable, system, login }) => variable !== null && system === row.system && login === row.login,
  );
  const hasRejected = sharing.some(({ problem }) => problem?.step === 'login');
  const hasWorking = sharing.some(
    ({ member, state, problem }) => member === row.member && state === 'connected' && problem === null,
  );
  return hasRejected && hasWorking;
}

/**
 * Whether a login failed its probe only because of a variable that nothing seems to use. No link with that login may be
 * failing, and each must name a missing database or have an alternative: another variable of the same client, or
 * another client that is connected while this one is not.
 */
export function isUnusedLogin({ system, login }: EntryPointRow, links: readonly Link[]): boolean {
  const applications = links.filter((link) => link.kind === 'application' && link.system === system);
  const own = applications.filter((link) => link.login === login && link.problem !== null);
  const sound = applications.filter(({ problem, state }) => problem === null && state !== 'failing');
  const hasAlternative = ({ client, state }: Link): boolean =>
    sound.some((other) => {
      if (other.client === client) return other.variable !== null;
      return other.state === 'connected' && state !== 'connected';
    });
  const isUnused = (link: Link): boolean =>
    link.state !== 'failing' && (link.problem?.step === 'database' || hasAlternative(link));
  return own.length > 0 && own.every(isUnused);
}

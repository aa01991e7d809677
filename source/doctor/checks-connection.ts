/** The doctor's check of servers that are given by address: can paws-top connect and log in, and if not, what helps. */

import type { Problem, ProblemKind } from '../base/errors.ts';
import { sanitizeLine } from '../base/format.ts';
import type { Reading } from '../base/reading.ts';
import type { ProbedMember } from '../model/by-system.ts';
import type { Finding, FindingCode } from '../model/finding.ts';
import { hasTrait } from '../model/finding.ts';
import { addMemberAvailability, diagnoseMember } from '../model/presence.ts';
import { listProbeKeys, systemNames } from '../systems/by-system.ts';
import { createFinding, type DoctorCheck } from '../systems/contract/diagnosis/check.ts';
import type { DoctorFacts } from '../systems/contract/diagnosis/doctor-facts.ts';

/** If the engine or a given address is unreachable, the verdict reports that as a problem of the engine. */
export const isAboutConnection = ({ system, code }: Finding): boolean =>
  system === 'engine' && code !== 'engine.nothing-to-watch';

/** Covers members that are known by address. Members that run in containers are covered by the container checks. */
export const listedMemberCheck: DoctorCheck = {
  id: 'machine.listed-member',
  appliesWithoutEngine: true,
  what: 'every server given by address accepts the connection and the login',
  why: 'A server that cannot be queried is neither monitored nor examined.',
  fix: 'Start the server, or correct its host and port; check that no firewall blocks this machine.',
  source: 'paws-top help own-stack',
  find: (facts) =>
    facts.addressProblem === undefined
      ? findMemberProblems(facts)
      : [describeProblem('machine.listed-member', null, facts.addressProblem)],
  replaces({ system, member, code }, reason) {
    if (member === undefined) return isAboutConnection(reason);
    const isAboutPoll = reason.code === code || hasTrait(reason, 'failed-poll');
    return isAboutPoll && reason.system === system && (reason.members ?? [reason.member ?? member]).includes(member);
  },
};

function findMemberProblems({ stackState }: DoctorFacts): readonly Finding[] {
  if (stackState === null) return [];
  const { snapshot } = stackState;

  const problems: Finding[] = [];
  for (const system of systemNames) {
    for (const member of addMemberAvailability<ProbedMember<unknown>>(snapshot[system] ?? [], snapshot)) {
      const readings = listProbeKeys(system).map(({ key }): Reading<unknown> => Reflect.get(member, key));
      const problem = readings.find((reading) => reading.status !== 'ok' && reading.problem !== null)?.problem;
      // Skip a member that has a container. One that is known only by its address has an empty container name.
      if (member.container !== '' || !problem) continue;

      const [condition = 'unreachable'] = diagnoseMember(member) ?? [];
      problems.push(describeProblem(`${system}.member-${condition}`, member.name, problem));
    }
  }
  return problems;
}

type Advice = Pick<Finding, 'text' | 'fix'>;

const otherProtocol: Advice = {
  text: 'the server does not speak the expected protocol',
  fix: 'Check the port, the scheme of the address, and whether the server uses TLS.',
};

const adviceByKind: Readonly<Partial<Record<ProblemKind, Advice>>> = {
  unauthorized: {
    text: 'cannot log in',
    fix: 'Correct the user name and the password, and check that the server lets this user log in from this machine.',
  },
  rejected: {
    text: 'the server refused the connection or the query',
    fix: 'Check the database name and the privileges of the user. The log of the server may say more.',
  },
  precondition: {
    text: 'the server does not meet the security settings of the connection',
    fix: 'Check that this is the right server, and then correct its settings or yours; see paws-top help own-stack.',
  },
  garbage: otherProtocol,
  closed: otherProtocol,
};

const missingPassword: Advice = {
  text: 'cannot log in without a password',
  fix: 'Give the password in one of the ways named above, or type it when the screen asks for it.',
};

function describeProblem(findingCode: FindingCode, subject: string | null, { kind, code, message }: Problem): Finding {
  const advice = code === 'unauthorized.no-password' ? missingPassword : adviceByKind[kind];
  return createFinding(
    findingCode,
    'bad',
    subject,
    advice?.text ?? 'cannot query the server',
    sanitizeLine(message),
    advice?.fix,
  );
}

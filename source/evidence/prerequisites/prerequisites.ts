/** Reads and judges what members need when they start from nothing: certificates, passwords, programs, addresses and clocks. */

import { sanitizeLine } from '../../base/format.ts';
import { shell } from '../../base/quoting.ts';
import type { SystemName } from '../../base/topology.ts';
import type { Finding } from '../../model/finding.ts';
import { createObstacle, createReason } from '../../model/member-reasons.ts';
import type { ExaminedMember } from '../../systems/clients/connection.ts';
import { watchHandshakes } from '../../systems/clients/handshakes.ts';
import type { MemberFact } from '../../systems/contract/diagnosis/facts.ts';
import {
  expensiveCheckIntervalMs,
  type InspectionContext,
  probeTimeoutMs,
  type SystemInspection,
} from '../../systems/contract/diagnosis/inspection.ts';
import type {
  CertificateFile,
  ExpiringPassword,
  MemberFiles,
  Prerequisites,
  RequiredProgram,
} from '../../systems/contract/diagnosis/prerequisites.ts';
import { parseCertificates } from '../../systems/find/ssl-policy.ts';
import { findAddressObstacle } from './addresses.ts';
import { judgeClocks, type MemberClock } from './clocks.ts';
import { openContainerFiles } from './container-files.ts';
import {
  type CertificateSource,
  judgeCertificate,
  judgePasswords,
  selectUsedCertificates,
  type UsedCertificate,
} from './expiry.ts';

/** A system's functions that each read one part of what a member needs. */
type Readers = NonNullable<SystemInspection['prerequisites']>;

/** What expires is kept as a fact, so that it can be judged again without being read again. */
type MemberFacts = {
  readonly target: ExaminedMember;
  readonly certificates: readonly UsedCertificate[];
  readonly passwords: readonly ExpiringPassword[];
  readonly clock: MemberClock | null;
  readonly findings: readonly Finding[];
};

/** Checks a system's `running` members. While nothing is wrong, it rarely reads anything. */
export function checkPrerequisites(
  system: SystemName,
  readers: Readers,
  running: readonly ExaminedMember[],
  context: InspectionContext,
  now: () => number,
): Promise<readonly Finding[]> {
  const prerequisitesOf = (target: ExaminedMember): MemberFact<MemberFacts> => ({
    name: 'prerequisites',
    describe: (member) => `what ${member} needs for a failover`,
    maxAgeMs: expensiveCheckIntervalMs,
    // Each of its two steps has a timeout of its own.
    timeoutMs: 3 * probeTimeoutMs,
    read: (_, { unchecked }) => readMember(target, readers, { ...context, unchecked }),
  });
  return context.facts.judge((read) => {
    const facts = running.flatMap((target) => read(prerequisitesOf(target), target.access.member) ?? []);
    return judgeFacts(system, facts, now());
  });
}

function judgeFacts(system: SystemName, facts: readonly MemberFacts[], now: number): readonly Finding[] {
  const memberFindings = facts.flatMap(({ target: { access }, certificates, passwords, findings }) => {
    const circumstances = { now, hasOperator: access.manager !== undefined };
    return [
      ...certificates.flatMap((certificate) => judgeCertificate(access.member, certificate, circumstances)),
      ...judgePasswords(access.member, passwords, now),
      ...findings,
    ];
  });
  const clusters = Map.groupBy(facts, ({ target }) => target.access.member.cluster).values();
  const clocks = [...clusters].map((members) => members.map(({ clock }) => clock).filter((clock) => clock !== null));
  return [...memberFindings, ...clocks.flatMap((clusterClocks) => judgeClocks(system, clusterClocks))];
}

async function readMember(target: ExaminedMember, readers: Readers, context: InspectionContext): Promise<MemberFacts> {
  const { platform, access, details } = target;
  const { name } = access.member;
  const endpoints = [access.endpoint, access.postgres?.endpoint].filter((endpoint) => endpoint != null);
  const readPart = (reader: Readers[number]) =>
    context.unchecked.attempt(`what ${name} needs for a failover`, () => reader(target, context));
  // The readers connect to the member, so their TLS handshakes also reveal the certificates that it presents.
  const { result, presented } = await watchHandshakes(endpoints, () => Promise.all(readers.map(readPart)));
  const parts = result.filter((part) => part !== null);

  // Without a container, files can be read only if a reader offers a way, as through a superuser's connection.
  const files = details === null ? parts.find((part) => part.files)?.files : openContainerFiles(platform, details);
  const certificateFiles = parts.flatMap((part) => part.certificateFiles ?? []);
  // An operator brings the programs that it configures.
  const programs = access.manager === undefined ? parts.flatMap((part) => part.programs ?? []) : [];
  const [inFiles, missingPrograms, wrongAddresses] = await Promise.all([
    files === undefined ? [] : readCertificateFiles(name, certificateFiles, files, context),
    findMissingPrograms(target, programs, files, context),
    findWrongAddresses(target, parts, context),
  ]);

  const clock = parts.find((part) => part.clock)?.clock;
  const inHandshakes = presented.map((certificate) => ({ certificates: [certificate] }));
  return {
    target,
    certificates: selectUsedCertificates([...inFiles, ...inHandshakes]),
    passwords: parts.flatMap((part) => part.passwords ?? []),
    clock: clock == null ? null : { ...clock, member: name },
    findings: [...parts.flatMap((part) => part.findings ?? []), ...missingPrograms, ...wrongAddresses],
  };
}

function readCertificateFiles(
  member: string,
  listed: readonly CertificateFile[],
  files: MemberFiles,
  { unchecked }: InspectionContext,
): Promise<readonly CertificateSource[]> {
  const byPath = [...Map.groupBy(listed, ({ path }) => path)];
  const reads = byPath.map(async ([path, uses]) => {
    const text = await unchecked.attempt(`the certificate ${path} of ${member}`, () => files.readCertificates(path));
    const certificates = parseCertificates(text ?? '');
    return uses.map((file) => ({ file, certificates }));
  });
  return Promise.all(reads).then((sources) => sources.flat());
}

async function findMissingPrograms(
  { access }: ExaminedMember,
  programs: readonly RequiredProgram[],
  files: MemberFiles | undefined,
  { unchecked }: InspectionContext,
): Promise<readonly Finding[]> {
  const { system, name } = access.member;
  if (programs.length === 0) return [];

  const what = `the programs that ${name} is configured to run`;
  if (files === undefined) unchecked.add(`${what}: looking for them needs a container engine or a superuser`);
  const defects = files && (await unchecked.attempt(what, () => files.checkPrograms(programs)));

  const findings: Finding[] = [];
  for (const [index, { setting, path, consequence, blocksFailover }] of programs.entries()) {
    const defect = defects?.[index];
    if (defect === 'unknown')
      unchecked.add(sanitizeLine(`the program ${path} of ${name}: its folder is unknown or may not be searched`));
    if (defect == null || defect === 'unknown') continue;

    const text = `${consequence}: its ${setting} runs ${path}, which ${defect}`;
    const remedy = defect === 'does not exist' ? `Install ${path}` : `Run \`${shell`chmod +x ${path}`}\``;
    const fix = `${remedy} on ${name}, or correct ${setting} and reload.`;
    if (blocksFailover) {
      findings.push(createObstacle(system, name, text, fix));
    } else {
      const message = sanitizeLine(`${name} ${text}`);
      findings.push(createReason(`${system}.program-missing`, 'degraded', name, message, sanitizeLine(fix)));
    }
  }
  return findings;
}

async function findWrongAddresses(
  target: ExaminedMember,
  parts: readonly Prerequisites[],
  { members, hasKnownProblem, unchecked }: InspectionContext,
): Promise<readonly Finding[]> {
  const { system, name, cluster } = target.access.member;
  // The name of a member that is cut off or being replaced is not expected to resolve.
  const healthy = members.filter(({ access }) => !hasKnownProblem(system, access.member.name));
  if (!healthy.includes(target)) return [];

  const peers = healthy.filter((peer) => peer !== target && peer.access.member.cluster === cluster);
  const addresses = parts.flatMap((part) => part.addresses ?? []);
  const distinct = addresses.filter(({ host }, index) => addresses.findIndex((other) => other.host === host) === index);
  const obstacles = await Promise.all(
    distinct.map((address) =>
      unchecked.attempt(`the address ${address.host} of ${name}`, () => findAddressObstacle(target, address, peers)),
    ),
  );
  return obstacles.filter((finding) => finding !== null);
}

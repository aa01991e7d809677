import type { X509Certificate } from 'node:crypto';
import { formatDuration, sanitizeLine } from '../../base/format.ts';
import type { Member } from '../../base/topology.ts';
import type { Finding } from '../../model/finding.ts';
import { createReason } from '../../model/member-reasons.ts';
import type { CertificateFile, ExpiringPassword } from '../../systems/contract/diagnosis/prerequisites.ts';

/** The certificates of one file, or without `file` of one handshake. */
export type CertificateSource = { readonly file?: CertificateFile; readonly certificates: readonly X509Certificate[] };

/** A certificate on which a member's connections depend. Times are epoch ms. */
export type UsedCertificate = {
  readonly file: CertificateFile | undefined;
  readonly subject: string;
  readonly isAuthority: boolean;
  readonly validFrom: number;
  readonly expiresAt: number;
  /** It is self-signed and in none of the member's CA files, so it usually only encrypts. */
  readonly isUnverified: boolean;
};

const warningMs = 21 * 86_400_000;
/** Tools that rotate certificates do so with about a third of the lifetime left. */
const warningShare = 0.2;
/** An operator may wait longer: CloudNativePG renews its certificates of 90 days a week before they expire. */
const operatorWarningShare = 0.05;
const minWarningMs = 300_000;

const expiryOf = (certificate: X509Certificate): number => Date.parse(certificate.validTo);
const findLongestLived = (certificates: readonly X509Certificate[]): X509Certificate | undefined =>
  certificates.toSorted((a, b) => expiryOf(b) - expiryOf(a))[0];
const isSelfIssued = ({ subject, issuer }: X509Certificate): boolean => subject === issuer;

/**
 * Picks the member's own certificates and their issuers. A CA file may hold retired or unrelated CAs beside the one in use,
 * so a file without any of those issuers is as good as its longest-lived CA.
 */
export function selectUsedCertificates(sources: readonly CertificateSource[]): readonly UsedCertificate[] {
  const allCertificates = sources.flatMap(({ certificates }) => certificates);
  const caSources = sources.filter(({ file }) => file?.kind === 'authorities');
  const used = new Map<string, X509Certificate>();

  function addChain(certificate: X509Certificate | undefined): void {
    if (certificate === undefined || used.has(certificate.fingerprint256)) return;
    used.set(certificate.fingerprint256, certificate);
    if (isSelfIssued(certificate)) return;

    const issuers = allCertificates.filter((ca) => certificate.checkIssued(ca));
    addChain(findLongestLived(issuers));
  }

  // Except in a CA file, the first certificate is the member's own.
  for (const source of sources) if (!caSources.includes(source)) addChain(source.certificates[0]);
  for (const { certificates } of caSources) {
    const isInUse = certificates.some(({ fingerprint256 }) => used.has(fingerprint256));
    if (!isInUse) addChain(findLongestLived(certificates));
  }

  return [...used].map(([fingerprint, certificate]) => {
    const holders = sources.filter((source) => source.certificates.some((held) => held.fingerprint256 === fingerprint));
    const isOwn = holders.some(
      (source) => !caSources.includes(source) && source.certificates[0]?.fingerprint256 === fingerprint,
    );
    const commonName = /^CN=(.*)$/m.exec(certificate.subject ?? '')?.[1];
    return {
      file: holders.find(({ file }) => file !== undefined)?.file,
      subject: commonName ?? certificate.serialNumber,
      isAuthority: !isOwn,
      validFrom: Date.parse(certificate.validFrom),
      expiresAt: expiryOf(certificate),
      isUnverified: isOwn && isSelfIssued(certificate) && !holders.some((source) => caSources.includes(source)),
    };
  });
}

const formatTime = (at: number): string => `${new Date(at).toISOString().slice(0, 16).replace('T', ' ')} UTC`;

const describeExpiry = (expiresAt: number, now: number): string =>
  expiresAt > now
    ? `expires in ${formatDuration(expiresAt - now)} (${formatTime(expiresAt)})`
    : `expired ${formatDuration(now - expiresAt)} ago (${formatTime(expiresAt)})`;

export function judgeCertificate(
  { system, name }: Pick<Member, 'system' | 'name'>,
  { file, subject, isAuthority, validFrom, expiresAt, isUnverified }: UsedCertificate,
  { now, hasOperator }: { readonly now: number; readonly hasOperator: boolean },
): readonly Finding[] {
  const shareMs = (expiresAt - validFrom) * (hasOperator ? operatorWarningShare : warningShare);
  const warningPeriodMs = Math.max(minWarningMs, Math.min(warningMs, shareMs));
  if (expiresAt - now > warningPeriodMs) return [];

  const where = file === undefined ? 'that it presents' : `in ${file.path} (${file.setting})`;
  const kind = isAuthority ? 'CA certificate' : 'certificate';
  const text = `${name}: the ${kind} "${subject}" ${where} ${describeExpiry(expiresAt, now)}`;
  const renewal =
    file === undefined ? 'Renew the certificate if its file has not been renewed yet' : `Renew ${file.path}`;
  const fix = sanitizeLine(`${renewal}, then reload or restart ${name}.`);
  if (expiresAt > now) return [createReason(`${system}.certificate-expiring`, 'ok', name, sanitizeLine(text), fix)];
  if (isUnverified) {
    const note = `${text}; it is self-signed, so only clients that verify it fail`;
    return [createReason(`${system}.certificate-expiring`, 'ok', name, sanitizeLine(note), fix)];
  }

  const problem = `${text}; open connections continue, but new ones that verify it fail`;
  return [createReason(`${system}.certificate-expired`, 'degraded', name, sanitizeLine(problem), fix)];
}

/** Only warns. What an expired password breaks is found where the role logs in. */
export function judgePasswords(
  { system, name }: Pick<Member, 'system' | 'name'>,
  passwords: readonly ExpiringPassword[],
  now: number,
): readonly Finding[] {
  return passwords
    .filter(({ expiresAt }) => expiresAt > now && expiresAt - now <= warningMs)
    .map(({ role, expiresAt }) => {
      const text = `${name}: the password of the role ${role} ${describeExpiry(expiresAt, now)}`;
      const fix = `Set a later date, with a new password if your policy needs one: ALTER ROLE ${role} VALID UNTIL '…'`;
      return createReason(`${system}.password-expiring`, 'ok', name, sanitizeLine(text), sanitizeLine(fix));
    });
}

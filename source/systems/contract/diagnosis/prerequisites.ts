/**
 * What a member needs for a new connection, a promotion or a rejoin: certificates, passwords, programs, addresses and a
 * correct clock. Open connections keep working when one of these breaks, which hides the problem.
 * Systems only report these facts; evidence/prerequisites/ judges them in the same way for all systems.
 */
import type { Finding } from '../../../model/finding.ts';
import type { ClockSkew } from '../../../platform/platform.ts';

export type Prerequisites = {
  readonly certificateFiles?: readonly CertificateFile[];
  readonly passwords?: readonly ExpiringPassword[];
  readonly programs?: readonly RequiredProgram[];
  readonly addresses?: readonly AdvertisedAddress[];
  readonly clock?: ClockSkew | null;
  /** Access to the member's files through the server itself. It is used if the member has no container. */
  readonly files?: MemberFiles;
  /** Problems that the system has judged itself, because the general checks cannot. */
  readonly findings?: readonly Finding[];
};

/** An `own` file begins with a certificate that the member presents. An `authorities` file lists the CAs that it trusts. */
export type CertificateFile = { readonly setting: string; readonly path: string; readonly kind: 'own' | 'authorities' };

export type ExpiringPassword = { readonly role: string; readonly expiresAt: number };

export type Program = {
  /** An absolute path, or a name that is looked up in PATH. */
  readonly path: string;
  /** An interpreter reads it, so it need not be executable. */
  readonly isInterpreted?: true;
};

export type RequiredProgram = Program & {
  readonly setting: string;
  /** What happens if the program is missing, worded to follow the member's name. */
  readonly consequence: string;
  readonly blocksFailover: boolean;
};

export type AdvertisedAddress = {
  readonly setting: string;
  readonly host: string;
  /** The advertised port. Set only if the member's settings make it listen on different ports. */
  readonly differingPort?: number | null;
};

export type ProgramDefect = 'does not exist' | 'is not executable';

export type MemberFiles = {
  /** Returns at least the certificates in a file. @throws StackError */
  readCertificates(path: string): Promise<string>;
  /** Returns the defect of each program, in order; null if none was found, `unknown` if it cannot be looked for. @throws StackError */
  checkPrograms(programs: readonly Program[]): Promise<readonly (ProgramDefect | 'unknown' | null)[]>;
};

/** Decides whether paws-top may use a project file that it has found, or a certificate that it cannot verify. */

/** What the user has said about a file or a server before. `digests` identify what they were shown. */
export type PastAnswer = { readonly isAllowed: boolean; readonly digests: readonly string[] };

export type TrustFacts = {
  /** Hashes of the addresses, commands or certificate for which no flag, CA or container of the project vouches. */
  readonly digests: readonly string[];
  readonly answer: PastAnswer | null;
  /** False in a script, and if a question would disturb the screen or a running command. */
  readonly canAsk: boolean;
};

export type TrustDecision = 'allow' | 'ask' | 'refuse';

export function decideTrust({ digests, answer, canAsk }: TrustFacts): TrustDecision {
  if (digests.length === 0) return 'allow';
  if (answer !== null && digests.every((digest) => answer.digests.includes(digest)))
    return answer.isAllowed ? 'allow' : 'refuse';
  return canAsk ? 'ask' : 'refuse';
}

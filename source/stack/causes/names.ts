/** Tells whether an error that a finding quotes is about the container of another finding. */
import { findQuoteIn } from '../../model/quotes.ts';
import { isAboutNetwork } from '../../systems/advice/client-errors/network.ts';
import type { PlacedFinding } from './place.ts';

/**
 * Whether the quoted errors of `effect` name the container of `cause` as a host. Services have names such as `redis`, so
 * a name counts only in a URL, or in an error about a lookup or a connection.
 */
export function isNamedAsHost({ container, member }: PlacedFinding, { finding }: PlacedFinding): boolean {
  const names = [container?.name, container?.service, ...(member?.aliases ?? [])];
  // The quotes also have those of the context, which claim no cause.
  const errors = (finding.evidence ?? []).map((line) => findQuoteIn(line, finding)?.text ?? '');
  return errors.flatMap(listHosts).some((host) => names.some((name) => name?.toLowerCase() === host));
}

/** A word is no host if it is part of a path or of a class's name, or is a user or a database. */
const hostPattern = /(?<![\w./-]|(?:user|database|role)[ =]["']?)\w(?:[\w.-]*\w)?(?![\w./-]*[\w/])/g;
const urlHostPattern = /(?<=\/\/(?:[^\s/@]*@)?)\w[\w.-]*(?![^\s/]*@)/g;

function listHosts(error: string): readonly string[] {
  const text = error.toLowerCase();
  return [...(text.match(urlHostPattern) ?? []), ...((isAboutNetwork(error) && text.match(hostPattern)) || [])];
}

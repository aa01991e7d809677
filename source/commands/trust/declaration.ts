import { declareCommand, type FlagValues, toggle } from '../declare.ts';
import { json } from '../flags.ts';

const toHostAndPort = (word: string): string => (word.includes('://') ? (URL.parse(word)?.host ?? '') : word);

const trustFlags = { yes: toggle('allow it without asking'), json };
export type TrustFlags = FlagValues<typeof trustFlags>;

export const trust = declareCommand({
  description: 'list, give or withdraw your trust in files and certificates',
  argsUsage: '[ACTION] [FILE|HOST:PORT]',
  maxArgs: 2,
  completion: ['list', 'allow', 'forget'],
  flags: trustFlags,
  details:
    'ACTION is list (the default), allow or forget. "allow" shows what a project file would contact and run, or the certificate of a server, and asks. "forget" removes a yes or a no. Both default to the project file in this folder. See "paws-top help security".',
  exitCodes: { 0: 'done', 1: 'failed, or not allowed' },
  examples: ['paws-top trust', 'paws-top trust allow', 'paws-top trust forget cache.example.com:6380'],
  // The argument may be a server's address, of which only the host and the port are needed.
  separate: (words) => ({ args: words.map(toHostAndPort), addresses: [] }),
});

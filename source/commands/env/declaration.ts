import { declareCommand, type FlagValues, toggle } from '../declare.ts';
import { json } from '../flags.ts';

const envFlags = { dotenv: toggle('print lines for a .env file'), json };
export type EnvFlags = FlagValues<typeof envFlags>;

export const env = declareCommand({
  description: "print the stack's connection settings, including passwords",
  flags: envFlags,
  details:
    'Prints DATABASE_URL, the PG variables and REDIS_URL for an application on this machine, by default for a POSIX shell. It prints passwords: keep its output out of logs and version control. See "paws-top help ci".',
  exitCodes: { 0: 'done', 1: 'PostgreSQL, or a Redis that is alone, cannot be reached', 69: 'no engine' },
  examples: ['eval "$(paws-top env)"', 'paws-top env --dotenv'],
});

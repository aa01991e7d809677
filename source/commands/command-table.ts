import { breakFault } from './break/declaration.ts';
import { exec, psql, redisCli, restart, run, start, stop } from './daily/declaration.ts';
import { completion, help, keys } from './declaration.ts';
import { type Command, declareCommand, type Flag, type FlagTable, type FlagValues } from './declare.ts';
import { doctor } from './doctor/declaration.ts';
import { drill } from './drill/declaration.ts';
import { env } from './env/declaration.ts';
import { events } from './events/declaration.ts';
import { conflictingFlagsError, screenFlags, terminalNotificationKinds } from './flags.ts';
import { logs } from './logs/declaration.ts';
import { measure } from './measure/declaration.ts';
import { metrics } from './metrics/declaration.ts';
import { record, replay } from './recording/declaration.ts';
import { rehearse, relay } from './rehearse/declaration.ts';
import { backup, down, heal, init, profile, restore, snapshot, up } from './stack/declaration.ts';
import { status } from './status/declaration.ts';
import { trace } from './trace/declaration.ts';
import { trust } from './trust/declaration.ts';

const watching = { status, doctor, logs, trace, events, record, replay, metrics };
const testing = { drill, measure, break: breakFault, rehearse, relay, heal };
const running = { up, down, profile, env, snapshot, backup, restore };
const daily = { exec, run, psql, 'redis-cli': redisCli, start, stop, restart };
const learning = { init, trust, completion, keys, help };
const all = { ...watching, ...testing, ...running, ...daily, ...learning };

export type CommandName = keyof typeof all;
export type FlagsOf<Name extends CommandName> = FlagValues<(typeof all)[Name]['flags']>;
export const commands: Readonly<Record<string, Command>> = all;

/** The headings of `--help`. */
export const commandGroups = {
  'Watch and diagnose': watching,
  'Test a failover': testing,
  'Run a stack': running,
  'Work in a project': daily,
  'Set up and learn': learning,
};

/** What `paws-top` accepts without a command. */
export const screen = declareCommand({
  description: 'open the full-screen monitor',
  flags: screenFlags,
  exitCodes: {},
  examples: [],
  check({ notify }) {
    if (terminalNotificationKinds.filter((kind) => notify.includes(kind)).length > 1)
      throw conflictingFlagsError(`--notify accepts only one of: ${terminalNotificationKinds.join(', ')}`);
  },
});

/** The one topic of `paws-top help` that is neither a command nor a page of the manual. */
export const flagsTopic = 'flags';

export const findCommand = (name: string | null): Command | null =>
  name !== null && Object.hasOwn(commands, name) ? (commands[name] ?? null) : null;

/** Returns the name of the command that has this synonym, or null. */
export const findCommandBySynonym = (word: string): string | null =>
  Object.entries(commands).find(([, { synonyms }]) => synonyms?.includes(word.toLowerCase()))?.[0] ?? null;

/** Lists the flags that help and completion show. */
export const listFlags = (table: FlagTable): readonly (readonly [name: string, flag: Flag])[] =>
  Object.entries(table).filter(([, { isHidden }]) => !isHidden);

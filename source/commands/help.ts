import { StackError } from '../base/errors.ts';
import { sanitizeLine } from '../base/format.ts';
import { formatTopic, listTopics, type SearchResult, searchManual } from '../manual/manual.ts';
import { wrapText } from '../text/text.ts';
import { commandGroups, commands, findCommand, findCommandBySynonym, flagsTopic, listFlags } from './command-table.ts';
import { type Command, type FlagTable, isSwitch, spellFlag } from './declare.ts';
import { globalFlags, screenFlags } from './flags.ts';

/** A flag's line in the help text: its usage, such as `--context N`, and its description. */
export type FlagHelpLine = { readonly usage: string; readonly description: string };

export function listFlagLines(table: FlagTable): readonly (FlagHelpLine & { readonly name: string })[] {
  return listFlags(table).map(([name, flag]) => {
    const defaultNote = isSwitch(flag) || flag.default === undefined ? '' : ` (default ${flag.default})`;
    const shortNote = flag.short === undefined || flag.default === true ? '' : `; also -${flag.short}`;
    const usage = [spellFlag(name, flag), flag.placeholder].filter(Boolean).join(' ');
    return { name, usage, description: `${flag.description}${defaultNote}${shortNote}` };
  });
}

export const formatCommandUsage = (name: string, { argsUsage }: Command): string =>
  ['paws-top', name, argsUsage].filter(Boolean).join(' ');

export const formatExitCodes = (exits: Command['exitCodes']): string =>
  Object.entries(exits)
    .map(([code, meaning]) => `${code} ${meaning}`)
    .join(', ');

/** Returns a command's full description as one paragraph. */
const formatCommandDescription = ({ description, details = '' }: Command): string =>
  `${description.charAt(0).toUpperCase()}${description.slice(1)}. ${details}`.trimEnd();

/** Returns the first page of the help: the commands by purpose, without their flags. It fits in 80 columns. */
export function helpText(): string {
  const nameWidth = Math.max(...Object.keys(commands).map(({ length }) => length));
  const formatCommand = (name: string): string => `  ${name.padEnd(nameWidth)}  ${findCommand(name)?.description}`;

  return [
    'paws-top monitors PostgreSQL and Redis stacks, and tests their failover.',
    '',
    'Usage: paws-top [COMMAND] [ADDRESS…] [FLAG…]',
    'Without a command, it opens the screen. Without an address, it finds containers.',
    ...Object.entries(commandGroups).flatMap(([title, group]) => [
      '',
      `${title}:`,
      ...Object.keys(group).map(formatCommand),
    ]),
    '',
    'Examples:',
    '  paws-top replay demo                  # watch a recorded failover',
    '  paws-top status postgres://db1/shop   # check a database by its address',
    '  paws-top drill patroni-leader-kill    # measure a failover; asks first',
    '',
    'More help:',
    "  paws-top help COMMAND   a command's arguments, flags, exit codes and examples",
    "  paws-top help flags     the screen's flags, global flags, addresses, variables",
    '  paws-top help manual    the pages of the manual',
  ].join('\n');
}

const addressForms: readonly FlagHelpLine[] = [
  { usage: 'postgres://HOST', description: 'PostgreSQL; any connection string of psql works too' },
  { usage: 'redis://HOST', description: 'Redis, Valkey or Sentinel' },
  { usage: 'http://HOST:8008', description: "Patroni's REST API" },
  { usage: 'HOST:PORT', description: 'the system that usually has this port, or else PostgreSQL' },
];

const commonVariables: readonly FlagHelpLine[] = [
  { usage: 'DOCKER_HOST', description: 'the engine, unless --host is given' },
  { usage: 'COMPOSE_PROJECT_NAME', description: 'the project to watch, unless --project is given' },
  { usage: 'PGUSER, PGPASSWORD, …', description: 'defaults for a PostgreSQL address, as in psql' },
  { usage: 'REDISCLI_AUTH', description: 'the password for a Redis address' },
  { usage: 'XDG_CONFIG_HOME', description: 'the location of your settings (default ~/.config)' },
  { usage: 'XDG_STATE_HOME', description: 'the location of journals and history (default ~/.local/state)' },
  { usage: 'PAWS_…', description: 'see "paws-top help quick-start" and "paws-top help scripting"' },
];

/** Returns the help that belongs to no single command. */
function formatFlagsTopic(): string {
  const sections = {
    'Flags of the screen': listFlagLines(screenFlags),
    'Global flags': listFlagLines(globalFlags),
    'Addresses, for servers without containers': addressForms,
    'Common variables': commonVariables,
  };
  return Object.entries(sections)
    .map(([title, lines]) => [`${title}:`, ...formatFlagTable(lines)].join('\n'))
    .join('\n\n');
}

/** Returns a command's help (description, flags, exit codes, examples); null for an unknown command. */
export function commandHelp(name: string | null): string | null {
  const command = findCommand(name);
  if (command === null || name === null) return null;

  const columns = helpWidth();
  const flags = listFlags(command.flags).length > 0 ? ' [FLAG…]' : '';
  return [
    // After another program's command line, a flag would be that program's.
    command.userCommand ? formatCommandUsage(name + flags, command) : formatCommandUsage(name, command) + flags,
    '',
    ...wrapText(formatCommandDescription(command), columns, 'keep'),
    '',
    ...formatFlags(command),
    'Global flags, such as --project: paws-top help flags',
    ...wrapText(`Exits: ${formatExitCodes(command.exitCodes)}, 64 wrong usage`, columns, 'keep'),
    '',
    ...command.examples.map((example) => `  ${example}`),
  ].join('\n');
}

function formatFlags({ flags, briefFlags = { label: '', names: [] } }: Command): readonly string[] {
  const { label, names } = briefFlags;
  const lines = listFlagLines(flags);
  const table = formatFlagTable(lines.filter(({ name }) => !names.includes(name)));
  if (names.length === 0) return table;

  const briefUsages = lines.filter(({ name }) => names.includes(name)).map(({ usage }) => usage);
  // A no-break space keeps a flag and its value on one line.
  const brief = [`${label}:`, ...briefUsages].map((usage) => usage.replaceAll(' ', '\u00A0')).join(' ');
  return [...table, ...wrapText(brief, helpWidth(), 'keep').map((line) => line.replaceAll('\u00A0', ' '))];
}

/** Returns the help of a command, a page of the manual, or else the pages that mention the word. */
export function formatHelpTopic(name: string): string {
  if (name.toLowerCase() === flagsTopic) return formatFlagsTopic();

  const width = helpWidth();
  const text =
    commandHelp(name) ??
    formatTopic(name.toLowerCase(), width) ??
    formatSynonym(name, width) ??
    formatSearch(name, width);
  if (text !== null) return text;
  const choices = `commands: ${Object.keys(commands).join(', ')}; topics: ${listTopics().join(', ')}`;
  throw new StackError('usage.unknown-topic', `unknown command or topic "${name}"; ${choices}`);
}

/** Returns the help of the command that `word` is a synonym of, and the manual's pages that mention the word. */
function formatSynonym(word: string, width: number): string | null {
  const help = commandHelp(findCommandBySynonym(word));
  if (help === null) return null;

  const topics = searchManual(word).map(({ topic }) => topic);
  if (topics.length === 0) return help;
  return [help, '', ...wrapText(`Pages that mention "${word}": ${topics.join(', ')}`, width, 'keep')].join('\n');
}

const maxHeadingsShown = 3;
/** Excerpts are shown only for the best matches, so that the results for a common word still fit on the screen. */
const maxExcerptsShown = 3;

function formatSearch(word: string, width: number): string | null {
  const pages = searchManual(word);
  if (pages.length === 0) return null;

  const topicWidth = Math.max(...pages.map(({ topic }) => topic.length));
  const lines = [`Pages that mention "${sanitizeLine(word)}":`, ''];
  for (const [rank, page] of pages.entries()) {
    const paragraphs = [describeMatch(page)];
    if (rank < maxExcerptsShown && page.excerpt !== '') paragraphs.push(`> ${page.excerpt}`);

    const wrapped = paragraphs.flatMap((text) => wrapText(text, width - topicWidth - 4, 'keep'));
    lines.push(...labelFirstLine(page.topic, topicWidth, wrapped));
  }

  lines.push('', 'To read one: paws-top help PAGE');
  return lines.join('\n');
}

const describeMatch = ({ title, headings }: SearchResult): string =>
  headings.length === 0 ? title : `${title}: ${headings.slice(0, maxHeadingsShown).join('; ')}`;

const minColumns = 40;
const maxColumns = 100;

const helpWidth = (): number => Math.max(minColumns, Math.min(maxColumns, process.stdout.columns || maxColumns));

function formatFlagTable(lines: readonly FlagHelpLine[]): readonly string[] {
  const width = Math.max(0, ...lines.map(({ usage }) => usage.length));
  return lines.flatMap(({ usage, description }) =>
    labelFirstLine(usage, width, wrapText(description, helpWidth() - width - 4, 'keep')),
  );
}

/** Puts the label in a column to the left of the lines. The margins take 4 more characters. */
function labelFirstLine(label: string, labelWidth: number, lines: readonly string[]): readonly string[] {
  return lines.map((line, index) => {
    const left = index === 0 ? label : '';
    return `  ${left.padEnd(labelWidth)}  ${line}`;
  });
}

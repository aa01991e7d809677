/**
 * Finds the commands in a line of advice, and wraps the line without breaking them. Advice sets a command off in one of
 * four ways: it has a line of its own, stands between backticks, or follows a colon or "run", "see" or "with". It
 * ends with its line, its backticks or its clause. test/advice/safe-commands.test.ts checks that the source keeps to this.
 */
import { displayWidth } from '../base/format.ts';
import { flushMargin, type Spans, span, spansWidth } from './spans.ts';
import { sanitizeText, wrapText } from './text.ts';
import type { Style } from './theme.ts';

/** How the commands that paws-top suggests begin. A program's name alone is often the subject of a sentence. */
const shellStarts = [
  'paws-top (?:--|(?:up|down|profile|status|drill|measure|break|rehearse|trace|relay|env|heal|logs|events)\\b)',
  'paws-top (?:record|metrics|replay|doctor|init|snapshot|backup|restore|trust|keys|completion|help)\\b',
  'paws-top (?:exec|run|psql|redis-cli|start|stop|restart)\\b',
  '(?:docker|podman|kubectl|etcdctl|etcdutl|repmgr|systemctl|sudo|chmod|chown|openssl|df|rm|touch) (?!on |in |failed|command)\\S',
  'patronictl (?:-|(?:list|history|edit-config|show-config|restart|reload|resume|remove|failover)\\b)',
  '(?:psql|pg_[a-z]+|redis-cli|ssh|ss|gzip|iptables) -',
  'redis-cli bgsave',
];
const sqlStart = /(?:ALTER|BEGIN|COMMIT|CREATE|GRANT|REFRESH|REINDEX|ROLLBACK|SELECT|select|\\password) /;
const redisStart = /ACL SETUSER |(?:CLIENT|CLUSTER|CONFIG|SENTINEL|XGROUP) [A-Z]|REPLICAOF /;
const commandStart = new RegExp(
  `(?<=^ *|: |\`|\\b(?:[Rr]un|see|with) )(?:(?<shell>${shellStarts.join('|')})|(?<sql>${sqlStart.source})|${redisStart.source})`,
  'g',
);

const quoted = String.raw`'[^']*'|"(?:[^"\\]|\\.)*"|\\.`;
/** Up to a backtick, a comment, a remark in brackets, or punctuation after a word. A lone `.` is a folder. */
const shellExtent = new RegExp(
  String.raw`(?:${quoted}|(?<=[ .])\.|(?! +[#(]|[.,:](?: |$)|;(?! docker )(?: |$))[^\`])+`,
  'y',
);
/** SQL has commas, semicolons and brackets of its own. */
const sqlExtent = /(?:E'(?:[^'\\]|\\.)*'|'[^']*'|"[^"]*"|(?! +--| \(with |\.(?: |$))[^`])+/y;

/** `start` and `end` include the backticks and the punctuation around `text`. */
export type Command = Readonly<{ text: string; isShell: boolean; start: number; end: number }>;

export function findCommands(line: string): readonly Command[] {
  const commands: Command[] = [];
  for (const { index, groups = {} } of line.matchAll(commandStart)) {
    if (index < (commands.at(-1)?.end ?? 0)) continue;

    const extent = groups.sql === undefined ? shellExtent : sqlExtent;
    extent.lastIndex = index;
    const text = extent.exec(line)?.[0] ?? '';
    const before = /\S*$/.exec(line.slice(0, index))?.[0] ?? '';
    const after = /^\S*/.exec(line.slice(index + text.length))?.[0] ?? '';
    const end = index + text.length + after.length;
    commands.push({ text, isShell: groups.shell !== undefined, start: index - before.length, end });
  }
  return commands;
}

/**
 * Wraps a sanitized line, but breaks no command; `wrap` wraps the text between them. A command that is wider than
 * `columns` is returned in place of a line, for the caller to show whole.
 */
export function wrapAroundCommands(
  line: string,
  columns: number,
  wrap: (text: string, columns: number) => readonly string[],
): readonly (string | Command)[] {
  const commands = displayWidth(line) <= columns ? [] : findCommands(line);
  if (commands.length === 0) return wrap(line, columns);

  const lines: (string | Command)[] = [];
  /** Adds the text to the last line, if it fits there. */
  function append(text: string): boolean {
    const last = lines.at(-1);
    const fits = typeof last === 'string' && displayWidth(last) + 1 + displayWidth(text) <= columns;
    if (fits) lines[lines.length - 1] = `${last} ${text}`;
    return fits;
  }
  function addProse(text: string): void {
    const words = text.split(' ').filter((word) => word !== '');
    const firstLeft = words.findIndex((word) => !append(word));
    if (firstLeft >= 0) lines.push(...wrap(words.slice(firstLeft).join(' '), columns));
  }

  let position = 0;
  for (const command of commands) {
    addProse(line.slice(position, command.start));
    const written = line.slice(command.start, command.end);
    if (!append(written)) lines.push(displayWidth(written) <= columns ? written : command);
    position = command.end;
  }
  addProse(line.slice(position));
  return lines;
}

const wordPattern = new RegExp(String.raw`(?:${quoted}|\S)+`, 'g');
const piecePattern = new RegExp(String.raw`\$'\\n'|${quoted}|.`, 'gu');

/** Splits a word wherever a line may end in it. A long text in single quotes becomes several quoted texts. */
function splitWord(word: string, columns: number): readonly string[] {
  return (word.match(piecePattern) ?? []).flatMap((piece) => {
    if (displayWidth(piece) <= columns) return piece;
    if (piece.startsWith('"')) return piece.match(/\\.|./gu) ?? [];

    // A character may be two columns wide.
    const length = Math.max(1, Math.floor((columns - 2) / (displayWidth(piece) > piece.length ? 2 : 1)));
    return (piece.slice(1, -1).match(new RegExp(`.{1,${length}}`, 'gu')) ?? []).map((part) => `'${part}'`);
  });
}

/**
 * Breaks a command into lines of at most `columns`. Each line of a shell command but the last ends in a backslash, so
 * that the shell runs all of it or nothing. A word that is broken goes on in the first column.
 */
export function continueCommand({ text, isShell }: Command, indent: string, columns: number): readonly string[] {
  const room = columns - ' \\'.length;
  const lines: string[] = [];
  let line = '';
  function endLine(mark: string): void {
    lines.push(isShell ? line + mark : line);
    line = '';
  }

  for (const word of text.match(wordPattern) ?? []) {
    if (line !== '' && displayWidth(`${line} ${word}`) > room) endLine(' \\');
    line += line === '' ? indent : ' ';
    for (const piece of isShell ? splitWord(word, room - indent.length) : [...word]) {
      if (displayWidth(line + piece) > room) endLine('\\');
      line += piece;
    }
  }
  return [...lines, line];
}

/**
 * Like `hangingIndentSpans`, for a line that may suggest commands, in a page or a dialog. A command that does not fit is
 * continued over lines without borders, so that it runs as a whole if the user selects and pastes them.
 */
export function adviceSpans(before: Spans, text: string, columns: number, style: Style = 'plain'): Spans[] {
  const indent = spansWidth(before);
  const lines = wrapAroundCommands(sanitizeText(text, maxAdviceLength), columns - indent, wrapText);
  return lines.flatMap((line, index): Spans[] => {
    if (typeof line === 'string') return [[...(index === 0 ? before : [span(' '.repeat(indent))]), span(line, style)]];
    return flushCommandSpans(index === 0 ? before : [], line, columns, style);
  });
}

/** Like `adviceSpans`, for a text that is one shell command. */
export function commandSpans(before: Spans, command: string, columns: number): Spans[] {
  const text = sanitizeText(command, maxAdviceLength);
  if (spansWidth(before) + displayWidth(text) <= columns) return [[...before, span(text)]];
  return flushCommandSpans(before, { text, isShell: true, start: 0, end: text.length }, columns, 'plain');
}

function flushCommandSpans(before: Spans, command: Command, columns: number, style: Style): Spans[] {
  const hasLabel = before.some((part) => part.text.trim() !== '');
  const rows = continueCommand(command, ' '.repeat(2 * flushMargin), columns + flushMargin);
  return [...(hasLabel ? [before] : []), ...rows.map((row) => [{ ...span(row, style), isFlush: true } as const])];
}

/** Far more than a screen shows. */
const maxAdviceLength = 20_000;

import type { ServerFiles } from '../find/finding.ts';
import { portOf } from '../find/ports.ts';

/**
 * What haproxy.cfg says that the statistics do not: where these are, what a server is asked before it gets traffic, and how
 * long a change takes to be noticed. (HAProxy configuration manual, 2.2 "Quoting and escaping", 4.2 "stats", "option httpchk", 5.2.)
 */
export type HaproxyConfiguration = {
  readonly stats: StatsDoor | null;
  readonly routes: Readonly<Record<string, RouteConfiguration>>;
};

export type StatsDoor = {
  readonly port: number;
  readonly tls: boolean;
  /** The `crt` and `ca-file` of its `bind`, where it names a CA. */
  readonly files?: ServerFiles;
  /** `/`, `/haproxy?stats`. */
  readonly uri: string;
  readonly username: string | null;
  readonly password: string | null;
};

/** Whom a check lets through: who takes writes, who follows; null: whoever answers, or it is not told. */
export type Wants = 'writes' | 'reads' | null;

export type RouteConfiguration = {
  readonly wants: Wants;
  /** Address and port by the server's name. */
  readonly servers: Readonly<Record<string, string>>;
  /** Until one that passes its check gets something, ms. */
  readonly inAfterMs: number;
  /** Where clients come in. */
  readonly port: number | null;
};

type Section = { readonly kind: string; readonly name: string; readonly lines: readonly Line[] };
type Line = readonly string[];
type Env = Readonly<Record<string, string>>;

const proxies = /^(frontend|backend|listen)$/;

export function parseHaproxy(text: string, env: Env): HaproxyConfiguration {
  const sections = sectionsOf(text, env);
  const stats = sections.flatMap((section) => doorOf(section) ?? [])[0] ?? null;
  const routes = sections
    .filter(({ kind, lines }) => /^(backend|listen)$/.test(kind) && lines.some(([word]) => word === 'server'))
    .map((section) => [section.name, routeOf(section, sections)] as const);
  return { stats, routes: Object.fromEntries(routes) };
}

/** Each proxy with the lines of the `defaults` above it before its own. */
function sectionsOf(text: string, env: Env): readonly Section[] {
  const found: { kind: string; name: string; lines: Line[] }[] = [];
  const defaults = new Map<string, readonly Line[]>();
  let last: readonly Line[] = [];
  for (const raw of text.replace(/^\uFEFF/, '').split(/\r?\n/)) {
    const words = wordsOf(raw, env);
    const [first = '', name = ''] = words;
    if (
      /^(global|defaults|frontend|backend|listen|userlist|resolvers|peers|program|cache|ring|mailers|http-errors)$/.test(
        first,
      )
    ) {
      const from = words.indexOf('from');
      const inherited = from < 0 ? last : (defaults.get(words[from + 1] ?? '') ?? []);
      const lines: Line[] = proxies.test(first) ? [...inherited] : [];
      found.push({ kind: first, name, lines });
      if (first === 'defaults') {
        last = lines;
        defaults.set(name, lines);
      }
    } else if (words.length > 0) {
      found.at(-1)?.lines.push(words);
    }
  }
  return found.filter(({ kind }) => proxies.test(kind));
}

/** Spaces part words unless quoted or escaped; `#` begins a comment; variables stand in double quotes only. */
function wordsOf(line: string, env: Env): Line {
  const words: string[] = [];
  let word: string | null = null;
  let quote = '';
  for (let at = 0; at < line.length; at++) {
    const char = line.charAt(at);
    if (quote === '' && /\s/.test(char)) {
      if (word !== null) words.push(word);
      word = null;
    } else if (quote === '' && char === '#') {
      break;
    } else if (char === '\\' && quote !== "'") {
      word = `${word ?? ''}${line.charAt(++at)}`;
    } else if (char === quote || (quote === '' && /["']/.test(char))) {
      quote = quote === '' ? char : '';
      word ??= '';
    } else {
      const [whole, name, or] =
        (quote === '"' && /^\$\{?(\w+)(?:-([^}]*))?\}?/.exec(line.slice(at))) || ([char, '', ''] as const);
      word = `${word ?? ''}${name ? (env[name] ?? or ?? '') : char}`;
      at += whole.length - 1;
    }
  }
  return word === null ? words : [...words, word];
}

function doorOf({ lines }: Section): StatsDoor | null {
  const stats = lines.filter(([word]) => word === 'stats').map((words) => words.slice(1));
  if (stats.length === 0 || !lines.some(([word]) => word === 'bind')) return null;
  const after = (name: string) => stats.find(([word]) => word === name)?.[1];
  const bind = lines.find(([word]) => word === 'bind') ?? [];
  const port = portOf(bind[1]?.split(',')[0]);
  if (port === null) return null;
  const [, username = null, password = null] = /^([^:]*):(.*)$/.exec(after('auth') ?? '') ?? [];
  const bound = (name: string) => (bind.includes(name) ? (bind[bind.indexOf(name) + 1] ?? null) : null);
  const files = bound('ca-file') === null ? {} : { files: { cert: bound('crt'), clientCa: bound('ca-file') } };
  return { port, tls: bind.includes('ssl'), ...files, uri: after('uri') ?? '/haproxy?stats', username, password };
}

function routeOf({ name, kind, lines }: Section, all: readonly Section[]): RouteConfiguration {
  const servers = lines.filter(([word]) => word === 'server');
  const settings = [...lines.filter(([word]) => word === 'default-server'), ...servers.slice(0, 1)].flat();
  const last = (word: string) => settings[settings.lastIndexOf(word) + 1];
  const has = (word: string) => settings.includes(word);
  const interMs = has('inter') ? durationMs(last('inter')) : 2_000;
  const door =
    kind === 'listen'
      ? lines
      : (all.find(({ lines: own }) => own.some((words) => words[0] === 'default_backend' && words[1] === name))
          ?.lines ?? []);
  return {
    wants: wantsOf(lines),
    servers: Object.fromEntries(servers.map(([, server = '', address = '']) => [server, address])),
    inAfterMs: (has('rise') ? Number(last('rise')) : 2) * interMs,
    port: portOf(door.find(([word]) => word === 'bind')?.[1]?.split(',')[0]),
  };
}

/** `3s`, `500ms`; milliseconds where no unit is named (manual, 2.5 "Time format"). */
function durationMs(text: string | undefined): number {
  const [, number = '2000', unit = 'ms'] = /^(\d+)(us|ms|s|m|h|d)?$/.exec(text ?? '') ?? [];
  return Number(number) * { us: 0.001, ms: 1, s: 1_000, m: 60_000, h: 3_600_000, d: 86_400_000 }[unit as 'ms'];
}

/** Patroni's REST API answers 200 to these only where it is so (patroni docs/rest_api.rst); of Redis its own word is awaited. */
function wantsOf(lines: readonly Line[]): Wants {
  const sent = lines.flatMap(([first, second, ...words]) => {
    if (first === 'option' && second === 'httpchk') return [words.find((word) => word.startsWith('/')) ?? '/'];
    if (first === 'http-check' && second === 'send' && words.includes('uri'))
      return [words[words.indexOf('uri') + 1] ?? ''];
    return first === 'tcp-check' && second === 'expect' ? [words.at(-1) ?? ''] : [];
  });
  const isHttp = lines.some(([first, second]) => first === 'option' && second === 'httpchk');
  const last = sent.findLast((path) => !isHttp || path !== '/') ?? (isHttp ? '/' : '');
  if (/^\/(primary|master|leader|read-write|)(\?|$)/.test(last) || /role:master/.test(last)) return 'writes';
  if (/^\/(replica|read-only|sync|synchronous|async|asynchronous|quorum)/.test(last) || /role:slave/.test(last))
    return 'reads';
  return null;
}

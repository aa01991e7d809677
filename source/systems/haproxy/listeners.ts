import { directiveArguments, type HaproxyConfigLine, type HaproxySection } from './sections.ts';

// This file works out which ports lead to a section of haproxy.cfg.
//
// In haproxy.cfg, a `frontend` section binds ports and passes connections on, a `backend` section has servers, and a
// `listen` section is both. A connection goes to the first `use_backend` whose condition holds, else to the
// `default_backend`, else to the `listen` section's own servers.

/** One port of a `bind` line, with the options of that line. */
export type HaproxyListener = {
  readonly port: number;
  readonly options: HaproxyConfigLine;
  readonly isLoopback: boolean;
  /** Whether it accepts only some addresses or protocols, or chooses the backend by more than the port. */
  readonly isRestricted: boolean;
};

/** Lists the listeners that route to `target`, the certain ones first (manual, "use_backend" and "default_backend"). */
export function listenersLeadingTo(target: HaproxySection, all: readonly HaproxySection[]): readonly HaproxyListener[] {
  const certain: HaproxyListener[] = [];
  const possible: HaproxyListener[] = [];
  for (const section of all) {
    for (const listener of parseBinds(section)) {
      const routing = classifyRouting(section, listener.port, target);
      if (routing === 'always') certain.push(listener);
      if (routing === 'sometimes')
        possible.push({ ...listener, isRestricted: listener.isRestricted || !choosesByAvailability(section) });
    }
  }

  // Sort loopback addresses last, because they are not reachable from outside the container.
  const loopbackLast = (a: HaproxyListener, b: HaproxyListener): number => Number(a.isLoopback) - Number(b.isLoopback);
  return [...certain.toSorted(loopbackLast), ...possible.toSorted(loopbackLast)];
}

/** Whether no connection can reach a backend. Such a backend only runs checks, for `nbsrv()` or `track` to read. */
export function isCheckOnly(target: HaproxySection, all: readonly HaproxySection[]): boolean {
  if (directiveArguments(target.ownLines, 'bind').length > 0) return false;
  // A name with `%` is computed for each connection.
  return !all.flatMap(listBackendNames).some((name) => name === target.name || name.includes('%'));
}

/** Names the backends that take a backend's connections while it has no server, on each of its ports. */
export function listAlternatives(target: HaproxySection, all: readonly HaproxySection[]): readonly string[] {
  const frontends = all.filter((section) => listBackendNames(section).includes(target.name));
  if (!frontends.every(choosesByAvailability)) return [];

  const [first = [], ...others] = frontends.map(listBackendNames);
  return first.filter((name) => name !== target.name && others.every((names) => names.includes(name)));
}

/** Lists the backends to which a section can pass connections. A `listen` section is also its own backend. */
function listBackendNames({ kind, name, lines }: HaproxySection): readonly string[] {
  if (kind === 'backend') return [];
  const rules = [...directiveArguments(lines, 'use_backend'), ...directiveArguments(lines, 'default_backend')];
  const names = rules.map(([backend = '']) => backend);
  return kind === 'listen' ? [...names, name] : names;
}

/** Whether a frontend's rules depend only on which servers are up, and so treat every client alike (manual, 7.3.2). */
function choosesByAvailability({ lines }: HaproxySection): boolean {
  // A rule is `use_backend NAME if|unless TERMS…`. A term that names an ACL is replaced with the ACL's definition.
  const terms = directiveArguments(lines, 'use_backend').flatMap((rule) => rule.slice(2));
  const expanded = terms.flatMap((term) => {
    const tests = directiveArguments(lines, 'acl', term.replace(/^!/, ''));
    return tests.length > 0 ? tests.flat() : [term];
  });
  const operatorOrNumber = /^(?:[!{}|]+|or|eq|ge|gt|le|lt|-m|int|bool|[\d:]+)$/;
  // What remains are the fetches, which is HAProxy's word for the values that a condition tests.
  const fetches = expanded.filter((term) => !operatorOrNumber.test(term));
  return fetches.length > 0 && fetches.every((term) => /^(?:nbsrv|srv_is_up)\b/.test(term));
}

/** Determines whether connections to a port that `section` binds reach the `target` section. */
function classifyRouting(
  section: HaproxySection,
  port: number,
  target: HaproxySection,
): 'always' | 'sometimes' | 'never' {
  const rules = directiveArguments(section.lines, 'use_backend').map(([backend, ...condition]) => ({
    backend,
    applies: appliesTo(port, condition, section),
  }));
  const defaultBackend = directiveArguments(section.lines, 'default_backend').at(-1)?.[0];

  // The first rule that certainly applies chooses the backend.
  const decisiveIndex = rules.findIndex(({ applies }) => applies === true);
  const ownBackend = section.kind === 'listen' ? section.name : null;
  const chosen = rules[decisiveIndex]?.backend ?? defaultBackend ?? ownBackend;

  // The target may bind the port itself. A frontend, such as one with the stats page, sees all its connections. A
  // `listen` section keeps them only if no other backend is chosen.
  const isChosen =
    section === target ? section.kind === 'frontend' || chosen === target.name : isBackend(target, chosen);
  if (isChosen) return 'always';

  // An earlier rule whose condition cannot be evaluated may still lead to the target.
  const earlierRules = decisiveIndex < 0 ? rules : rules.slice(0, decisiveIndex);
  return earlierRules.some(({ backend, applies }) => applies === null && isBackend(target, backend))
    ? 'sometimes'
    : 'never';
}

const isBackend = ({ kind, name }: HaproxySection, chosen: string | null | undefined): boolean =>
  kind !== 'frontend' && name === chosen;

// An address may have a prefix such as `ipv4@`.
const loopbackAddress = /^(\w+@)?(127\.|localhost:|\[?::1\]?:)/;
const wildcardAddress = /^(\w+@)?(\*|0\.0\.0\.0|\[?::\]?)?:\d/;

/** Parses `bind :80,10.0.0.1:8000-8010 ssl`. A range yields its first port; Unix sockets are skipped. */
function parseBinds({ lines, ownLines }: HaproxySection): readonly HaproxyListener[] {
  const isHttp = directiveArguments(lines, 'mode').at(-1)?.[0] === 'http';
  const hasRequestRules = directiveArguments(lines, 'tcp-request').length > 0;

  const listeners: HaproxyListener[] = [];
  for (const [addresses = '', ...options] of directiveArguments(ownLines, 'bind')) {
    const needsHandshake = options.includes('ssl') || options.includes('accept-proxy');
    for (const address of addresses.split(',')) {
      const port = /:(\d+)(?:-\d+)?$/.exec(address)?.[1];
      if (port === undefined) continue;

      const isLoopback = loopbackAddress.test(address);
      const isRestricted = !wildcardAddress.test(address) || needsHandshake || isHttp || hasRequestRules;
      listeners.push({ port: Number(port), options, isLoopback, isRestricted });
    }
  }
  return listeners;
}

/** Whether `if …` or `unless …` holds for connections to a port; null if that depends on anything else. */
function appliesTo(port: number, [keyword, ...terms]: HaproxyConfigLine, { lines }: HaproxySection): boolean | null {
  if (keyword === undefined) return true;

  // The condition is the name of an ACL, or an anonymous one such as `{ dst_port 5000 }`.
  const [name = ''] = terms;
  const isAnonymous = name === '{' && terms.indexOf('}') === terms.length - 1;
  const namedTests = terms.length === 1 ? directiveArguments(lines, 'acl', name) : [];
  const tests = isAnonymous ? [terms.slice(1, -1)] : namedTests;
  const isByPort = tests.length > 0 && tests.every((test) => /^dst_port( eq)?( \d+)+$/.test(test.join(' ')));
  if (isByPort) {
    const matches = tests.some((test) => test.includes(String(port)));
    return keyword === 'if' ? matches : !matches;
  }
  // `TRUE` is a predefined ACL that matches every connection.
  return terms.join() === 'TRUE' ? keyword === 'if' : null;
}

import { readdirSync, readFileSync } from 'node:fs';
import { dirname, join, normalize } from 'node:path';
import { expect, test } from 'vitest';

const source = join(import.meta.dirname, '..', 'source');

/** The layers: a folder may import values and types only from folders listed before it. */
const layers = [
  'base',
  'text',
  'config',
  'platform',
  'trust',
  'model',
  'systems',
  'stack',
  'migration',
  'guard',
  'monitor',
  'logs',
  'evidence',
  'ledger',
  'journal',
  'changes',
  'actions',
  'compose-watch',
  'application',
  'drills',
  'rehearsal',
  'heartbeat',
  'sessions',
  'doctor',
  'alerts',
  'metrics',
  'keys',
  'manual',
  'ui',
  'commands',
  'testing',
];

/** How often code outside systems/ still refers to a specific system. These counts may only go down. */
const allowedSystemReferences = { imports: 0, names: 1 };

const uiOnly = /^(ink|react)(\/|$)/;

const files = readdirSync(source, { recursive: true, encoding: 'utf8' }).filter((name) => /\.tsx?$/.test(name));
const importPattern = /^\s*(?:import|export)\s+(type\s)?[^'"]*?from\s+'([^']+)'|import\('([^']+)'\)/gm;
const textOf = (file: string): string => readFileSync(join(source, file), 'utf8');

/** Lists a file's imports: the specifier, whether it is type-only, and whether it is dynamic. */
function importsOf(file: string): { typeOnly: boolean; lazy: boolean; specifier: string }[] {
  return [...textOf(file).matchAll(importPattern)].map((match) => ({
    typeOnly: match[1] !== undefined,
    lazy: match[3] !== undefined,
    specifier: match[2] ?? match[3] ?? '',
  }));
}

/** For each file, the files in source/ that it imports, whether for values, for types or lazily. */
const dependencies = new Map(
  files.map((file) => [
    file,
    importsOf(file).flatMap(({ specifier }) => (specifier.startsWith('.') ? join(dirname(file), specifier) : [])),
  ]),
);
const imports = [...dependencies].flatMap(([file, targets]) => targets.map((target) => ({ file, target })));

const top = (file: string): string => file.split('/')[0] ?? '';
/** The system in whose folder a file is, if any. Four folders are shared. */
const systemOf = (file: string): string | undefined =>
  /^systems\/(?!(?:advice|clients|contract|find)\/)([^/]+)\//.exec(file)?.[1];

test('a folder imports only from lower layers', () => {
  const inFolders = imports.filter(({ file }) => file.includes('/')); // cli.ts wires everything
  expect(inFolders.filter(({ file, target }) => layers.indexOf(top(target)) > layers.indexOf(top(file)))).toEqual([]);
  expect(files.filter((file) => file.includes('/') && !layers.includes(top(file)))).toEqual([]);
  expect(imports.length).toBeGreaterThan(files.length);
});

test('no import cycle spans folders', () => {
  const reachable = new Map(
    files.map((file) => {
      const found = new Set([file]);
      for (const each of found) for (const target of dependencies.get(each) ?? []) found.add(target);
      return [file, found];
    }),
  );
  const crossing = imports.filter(({ file, target }) => dirname(file) !== dirname(target));
  expect(crossing.filter(({ file, target }) => reachable.get(target)?.has(file))).toEqual([]);
});

test("no system imports another, except for PostgreSQL's entry file", () => {
  const crossing = imports.filter(({ file, target }) => {
    const [from, to] = [systemOf(file), systemOf(target)];
    return from !== undefined && to !== undefined && from !== to;
  });
  expect([...new Set(crossing.map(({ target }) => target))]).toEqual(['systems/postgres/index.ts']);
});

test("nothing above platform/ mentions Docker's labels, events or inspect fields", () => {
  const dockerWords =
    /com\.docker\.|io\.podman\.|[`']label=|'(?:die|destroy|health_status.*)'|\{\{(?:json |index )?\.|\b(?:HostConfig|NetworkSettings|(?:State|Config)\.[A-Z]\w+)\b/;
  const rawLabels = /(?:details|container|each)\??\.labels\b|\blabels\[|\blabels\b[^()]*\}: ContainerDetails/;
  const mentions = files
    .filter((file) => layers.indexOf(top(file)) > layers.indexOf('platform'))
    .flatMap((file) =>
      [dockerWords, rawLabels].flatMap(
        (pattern) => pattern.exec(textOf(file))?.map((text) => `${file}: ${text}`) ?? [],
      ),
    );
  expect(mentions).toEqual([]);
});

const abovePlatform = files.filter((file) => top(file) !== 'platform');
const isPlatformSpecific = (file: string): boolean => /^platform\/(docker|kubernetes)\//.test(file);

test("nothing above platform/ imports one platform's folder", () => {
  const importers = abovePlatform.filter((file) => dependencies.get(file)?.some(isPlatformSpecific));
  expect(importers).toEqual([]);
});

test("the code that platforms share imports no platform's folder, except to select one", () => {
  const shared = files.filter((file) => top(file) === 'platform' && !isPlatformSpecific(file));
  const importers = shared.filter((file) => dependencies.get(file)?.some(isPlatformSpecific));
  // Several hosts are always Docker or Podman engines.
  expect(importers.sort()).toEqual([
    'platform/connect.ts',
    'platform/hosts/multi-host-engine.ts',
    'platform/providers.ts',
  ]);
});

test('nothing above platform/ asks for an orchestrator, except where the stored snapshot field is handled', () => {
  const question = /\.orchestrator\b|[{,]\s+orchestrator(?:,| \})|\bisKubernetesAddress\b/;
  const askers = abovePlatform.filter((file) => question.test(textOf(file)));
  expect(askers.sort()).toEqual([
    'model/snapshot.ts',
    'monitor/merge-discovery.ts',
    'monitor/platform-watch.ts',
    'stack/orchestrator.ts',
  ]);
});

const inDrills = files.filter((file) =>
  ['ledger', 'journal', 'application', 'drills', 'rehearsal'].includes(top(file)),
);

test('only the platforms inject faults and undo them', () => {
  const engineCall = /requireCapability\(.*'control'|\.control\b|^import \{.*network-rules\.ts'/m;
  expect(inDrills.filter((file) => engineCall.test(textOf(file)))).toEqual([]);
});

test('only the judge gives a drill the verdict passed, failed or inconclusive', () => {
  const decision = /\bverdict: [^,\n]*'(?:passed|failed|inconclusive)'|\bdecideVerdict\(/;
  const deciders = inDrills.filter((file) => decision.test(textOf(file)));
  expect(deciders).toEqual(['drills/judge/judge.ts', 'drills/judge/judgement.ts']);
});

test('references to specific systems outside systems/ do not increase', () => {
  const outside = files.filter((file) => top(file) !== 'systems');
  const values = outside.flatMap((file) =>
    importsOf(file).filter(({ typeOnly, specifier }) => !typeOnly && systemOf(join(dirname(file), specifier))),
  );
  // An operator's layout is data that says which container runs which system, as the label paws-top.system does.
  // An application's variables name protocols, and the platform for addresses must read them.
  const code = outside.filter(
    (file) => file !== 'platform/kubernetes/operators.ts' && !file.startsWith('config/clients/'),
  );
  const names = code.flatMap((file) => [
    ...textOf(file).matchAll(/'(etcd|patroni|redis|sentinel|haproxy|pgbouncer)'/g),
  ]);
  expect({ imports: values.length, names: names.length }).toEqual(allowedSystemReferences);
});

test('only ui imports ink and react, and only ui has .tsx files', () => {
  const wrong = files.filter(
    (file) =>
      !file.startsWith('ui/') &&
      (file.endsWith('.tsx') || importsOf(file).some((entry) => uiOnly.test(entry.specifier))),
  );
  expect(wrong).toEqual([]);
});

test("only ui/ink/ uses Ink's internals, and Ink's version is exact", () => {
  const nodeField = /\b(?:yogaNode|childNodes|parentNode|nodeName|nodeValue|staticNode|internal_\w+)\b/;
  const nodeStyle = /\bstyle\??\.(?:overflow|border|display|contentOffset|backgroundColor)/;
  const streamPatch = /\bstd(?:in|out)\.(?:read|write) =[^=]|new Proxy\(std|defineProperty\(globalThis/;
  const innerModule = /'(?:ink\/|[^']*node_modules\/ink|yoga-layout|react-reconciler|@alcalzone\/)/;
  const internals = [nodeField, nodeStyle, streamPatch, innerModule];
  const users = files.filter((file) => top(file) === 'ui' && internals.some((pattern) => pattern.test(textOf(file))));
  expect([...new Set(users.map(dirname))]).toEqual(['ui/ink']);
  expect(JSON.parse(textOf('../package.json')).devDependencies.ink).toMatch(/^\d+\.\d+\.\d+$/);
});

/** Returns the files and libraries that these entry points load statically. */
function loadedWith(...first: readonly string[]) {
  const seen = new Set<string>();
  const libraries: string[] = [];
  const visit = (file: string) => {
    if (seen.has(file)) return;
    seen.add(file);
    for (const { typeOnly, lazy, specifier } of importsOf(file)) {
      if (typeOnly || lazy) continue;
      if (specifier.startsWith('.')) visit(normalize(join(dirname(file), specifier)));
      else if (!specifier.startsWith('node:')) libraries.push(`${file} imports ${specifier}`);
    }
  };
  for (const file of first) visit(file);
  return { seen, libraries };
}

test('the entry point statically imports no third-party library', () => {
  const { seen, libraries } = loadedWith('cli.ts');
  expect(seen.size).toBeGreaterThan(1);
  expect(libraries).toEqual([]);
});

test('the first frame loads only the entry points of the logs, detail and palette features', () => {
  const { seen } = loadedWith('cli.ts', 'ui/run.tsx', 'ui/App.tsx', 'commands/screen-dependencies.ts');
  const own = [...seen].filter((file) => /^(logs|ui\/(logs|detail|palette))\//.test(file));
  expect(own.sort()).toEqual([
    'logs/types.ts',
    'ui/detail/feature.ts',
    'ui/detail/targets.ts',
    'ui/logs/feature.ts',
    'ui/logs/state-logs.ts',
    'ui/logs/use-log-frames.ts',
    'ui/palette/feature.ts',
  ]);
});

test('the screen and its layers import the code that attaches and relays only on use', () => {
  const screen = ['cli.ts', 'ui/run.tsx', 'ui/App.tsx', 'commands/screen-dependencies.ts', 'ui/OpenLayer.tsx'];
  const own = [...loadedWith(...screen).seen].filter((file) =>
    /(^|\/)(attach|relay|rehearsal|rehearse|trace)\//.test(file),
  );
  expect(own.sort()).toEqual(['ui/trace/commands.ts', 'ui/trace/feature.ts']);
});

test('the screen and up import the code that watches files only on use', () => {
  const first = [
    'cli.ts',
    'ui/App.tsx',
    'commands/screen-dependencies.ts',
    'actions/catalogue.ts',
    'commands/stack/up.ts',
  ];
  expect([...loadedWith(...first).seen].filter((file) => top(file) === 'compose-watch')).toEqual([]);
});

test('the first frame loads 290 files at most', () => {
  const first = [
    'cli.ts',
    'commands/hosts.ts',
    'commands/open-monitor.ts',
    'commands/screen-dependencies.ts',
    'ui/run.tsx',
    'ui/App.tsx',
    'drills/controller.ts',
    'actions/actions.ts',
    'doctor/doctor.ts',
    'sessions/sessions.ts',
  ];
  expect(loadedWith(...first).seen.size).toBeLessThanOrEqual(290);
});

test('what the screen loads for every stack has no client of Redis, etcd or Docker, and no schema or process library', () => {
  const ofEverySystem = files.filter((file) => /^systems\/.*\/(operations|topology|drills)\.ts$/.test(file));
  const shared = [
    'actions/catalogue.ts',
    'commands/console-dependencies.ts',
    'platform/connect.ts',
    'platform/static/static.ts',
  ];
  const { libraries } = loadedWith(...ofEverySystem, ...shared);
  expect(libraries.filter((line) => / (ioredis|etcd3|dockerode|zod|execa)$/.test(line))).toEqual([]);
});

test('each client library is imported by the one module that wraps it', () => {
  const wrapped = ['dockerode', 'pg', 'ioredis', 'etcd3', 'execa', 'meow'];
  for (const library of wrapped) {
    const users = files.filter((file) =>
      importsOf(file).some(({ typeOnly, specifier }) => !typeOnly && specifier === library),
    );
    expect({ library, users }).toEqual({ library, users: users.slice(0, 1) });
  }
});

test('only base/process/ starts child processes', () => {
  const importers = files.filter((file) =>
    importsOf(file).some(({ specifier }) => specifier.endsWith('child_process')),
  );
  // The watchdog has a protocol of its own, the attach agent is bundled without execa, and testing/ imports nothing of ours.
  expect(importers.filter((file) => !file.startsWith('base/process/')).sort()).toEqual([
    'journal/watchdog.ts',
    'platform/attach/namespace.ts',
    'testing/index.ts',
  ]);
});

test('one function signals process groups', () => {
  expect(files.filter((file) => textOf(file).includes('.kill(-'))).toEqual(['base/process/supervise.ts']);
});

test('test/ has the folders of source/, and a few that support the tests', () => {
  const folders = readdirSync(import.meta.dirname, { withFileTypes: true }).filter((entry) => entry.isDirectory());
  const mirrored = readdirSync(source);
  const others = folders.map(({ name }) => name).filter((name) => !mirrored.includes(name) && name !== 'node_modules');
  expect(others).toEqual([
    'advice',
    'bad-days',
    'bench',
    'demo',
    'fixtures',
    'golden',
    'helpers',
    'mutation',
    'package',
    'scenes',
    'setup',
    'witness',
  ]);
});

test("only the steps of a plan, and faults, stop or remove a project's containers", () => {
  const stopOrRemoval =
    /(?:control|'control'\))\??(?:\.(?:stop|restart|kill)\b|\[)|\b(?:cli|compose|run)\(\[(?:verb|'(?:stop|kill|rm|down|restart)')|\bremover\.remove\(|removalArgs/;
  const others = abovePlatform.filter((file) => !file.startsWith('changes/steps/') && stopOrRemoval.test(textOf(file)));
  expect(others.sort()).toEqual([
    // The step `take-down` calls this for the monitoring containers, which are another project.
    'changes/included/take-down.ts',
    // These two belong to the steps of a snapshot: its pause, and the journal's undo of a restore.
    'changes/snapshots/halt.ts',
    'changes/snapshots/revert.ts',
    // It removes a helper container that a fault has left.
    'journal/undo-dispatcher.ts',
    // A system's own action, which declares its changes to the guard, and a task of the step `start`.
    'systems/etcd/actions/rejoin.ts',
    'systems/redis/start-order/returned-master.ts',
  ]);
});

test('one file of changes/ knows the included stack, and no step, guard or runner reads its policy', () => {
  const inChanges = files.filter((file) => /^(changes|actions\/changes|commands\/change)\//.test(file));
  expect(inChanges.filter((file) => /\bisShipped\b|\btraitsOf\b/.test(textOf(file)))).toEqual([
    'changes/included/policy.ts',
  ]);
  const running = inChanges.filter((file) => /^changes\/(steps\/|run|guard|ask-guard|propose)/.test(file));
  expect(running.filter((file) => /\bpolicy(Of)?[.(]/.test(textOf(file)))).toEqual([]);
});

test('a planner reads nothing', () => {
  const planners = files.filter((file) => file.startsWith('changes/plan/'));
  expect(planners.filter((file) => /\b(?:async|await) [\w(]|from 'node:/.test(textOf(file)))).toEqual([]);
  expect(planners).not.toEqual([]);
});

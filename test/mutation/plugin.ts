/**
 * The plugins that Stryker loads: the exclusions, and a test runner. Stryker's runner for Vitest starts a worker and
 * imports everything again for each mutant, which takes about a second. This one keeps the tests loaded.
 */
import { Socket } from 'node:net';
import { join } from 'node:path';
import { runInThisContext } from 'node:vm';
import * as fc from 'fast-check';
import { createViteServer } from 'vitest/node';
import { findExclusionReason } from './exclusions.ts';
import { parts, speedTests } from './parts.ts';
import type * as TestApi from './test-api.ts';

/** What the instrumented code reads and writes (`INSTRUMENTER_CONSTANTS` in @stryker-mutator/api). */
type Instrumentation = {
  activeMutant?: string | undefined;
  currentTestId?: string | undefined;
  hitCount?: number;
  hitLimit?: number | undefined;
  mutantCoverage?: unknown;
};

type MutantRunOptions = {
  readonly activeMutant: { readonly id: string };
  /** A static mutant takes effect while its module is loaded. */
  readonly mutantActivation: 'static' | 'runtime';
  readonly sandboxFileName: string;
  readonly testFilter?: readonly string[];
  readonly hitLimit?: number;
};

type Failure = { readonly test: LoadedTest | null; readonly message: string };
type LoadedTest = TestApi.CollectedTest & { readonly id: string };

/** Stryker starts its runners in the sandbox. */
const toPath = (file: string): string => join(process.cwd(), 'test', file);
const testApiPath = toPath('mutation/test-api.ts');

const instrumentation: Instrumentation = {};
Object.assign(globalThis, { __stryker__: instrumentation });

/** Returns the message of the step's error; null if it succeeds. */
async function attempt(step: () => Promise<void>): Promise<string | null> {
  try {
    await step();
    return null;
  } catch (error) {
    return String(error);
  }
}

/** Vite loads the sandbox's files, as it does for Vitest. */
async function createModuleRunner(): Promise<ModuleRunner> {
  const transform = (code: string, file: string): string | null =>
    file !== testApiPath && code.includes("from 'vitest'")
      ? code.replace("from 'vitest'", `from '${testApiPath}'`)
      : null;
  const server = await createViteServer({
    configFile: false,
    logLevel: 'error',
    server: { middlewareMode: true, hmr: false, ws: false, watch: null },
    optimizeDeps: { noDiscovery: true },
    plugins: [{ name: 'test-api', enforce: 'pre', transform }],
  });
  const { ssr } = server.environments;
  if (!('runner' in ssr)) throw new Error('Vite has no module runner');
  const runner = ssr.runner as ModuleRunner;
  runner.evaluator.runInlinedModule = evaluateModule;
  return runner;
}

/** Vite's own evaluator seals a module's exports, on which a test could then not spy. */
async function evaluateModule(context: Readonly<Record<string, unknown>>, code: string): Promise<void> {
  await runInThisContext(`async (${Object.keys(context).join()}) => {'use strict';${code}\n}`)(
    ...Object.values(context),
  );
}

type ModuleRunner = {
  import(file: string): Promise<unknown>;
  readonly evaluator: { runInlinedModule: typeof evaluateModule };
  readonly evaluatedModules: {
    getModuleById(id: string): { readonly importers: ReadonlySet<string> } | undefined;
    invalidateModule(module: object): void;
  };
};

class TestRunner {
  readonly #files = parts[process.env.PAWS_TEST_PART ?? '']?.tests ?? [];
  readonly #modules = createModuleRunner();
  /** The source files that were loaded with a mutant. */
  readonly #staleFiles = new Set<string>();
  readonly #durationsMs = new Map<string, number>();
  readonly #kills = new Map<string, number>();
  readonly #reloadableTests = new Set<string>();
  #tests: readonly LoadedTest[] = [];

  capabilities() {
    return { reloadEnvironment: true };
  }

  async init(): Promise<void> {
    // A mutant may slip past a test's fakes, and must not reach a server of this machine.
    Socket.prototype.connect = () => {
      throw new Error('a mutation test must not open a connection');
    };
    const modules = await this.#modules;
    await modules.import(toPath('setup/fixed-load.ts'));
    await modules.import(toPath('setup/fixed-seed.ts'));
    // Neither a stack trace nor a smaller counterexample is of use here, and both take time.
    Error.stackTraceLimit = 0;
    fc.configureGlobal({ ...fc.readConfigureGlobal(), endOnFailure: true });
    await this.#load();
  }

  async dryRun() {
    const tests = [];
    for (const { id, name, run } of this.#tests) {
      const startedAt = performance.now();
      instrumentation.currentTestId = id;
      const failureMessage = await attempt(run);
      const status = failureMessage === null ? 0 : 1;
      tests.push({ id, name: `${id} ${name}`, status, failureMessage, timeSpentMs: performance.now() - startedAt });
    }
    instrumentation.currentTestId = undefined;
    return { status: 'complete', tests, mutantCoverage: instrumentation.mutantCoverage };
  }

  async mutantRun(options: MutantRunOptions) {
    let failure = await this.#findFailure(options);
    // A test that cannot run twice, or after a reload, would seem to kill every mutant.
    if (failure?.test && !(await this.#passesWithoutMutant(failure.test.id, options))) {
      // An earlier mutant may have damaged a cache or a fixture.
      this.#staleFiles.add(options.sandboxFileName);
      await this.#load();
      if (!(await this.#passes(failure.test.id)))
        return { status: 'error', errorMessage: `${failure.test.id} also fails without the mutant` };
      this.#reloadableTests.add(failure.test.id);
      if (options.mutantActivation === 'runtime') failure = await this.#findFailure(options);
    }

    const nrOfTests = options.testFilter?.length ?? this.#tests.length;
    if (failure === null) return { status: 'survived', nrOfTests };
    const killedBy = failure.test === null ? [] : [failure.test.id];
    return { status: 'killed', killedBy, failureMessage: failure.message, nrOfTests };
  }

  /** A static mutant is still loaded, so only an earlier reload can tell. */
  async #passesWithoutMutant(id: string, { mutantActivation }: MutantRunOptions): Promise<boolean> {
    return mutantActivation === 'static' ? this.#reloadableTests.has(id) : this.#passes(id);
  }

  async #passes(id: string): Promise<boolean> {
    return (await this.#runUntilFailure(this.#tests.filter((test) => test.id === id))) === null;
  }

  async #findFailure(options: MutantRunOptions): Promise<Failure | null> {
    const { activeMutant, mutantActivation, sandboxFileName, testFilter, hitLimit } = options;
    const isStatic = mutantActivation === 'static';
    if (!isStatic && this.#staleFiles.size > 0) await this.#load();

    Object.assign(instrumentation, { activeMutant: activeMutant.id, hitCount: 0, hitLimit });
    try {
      if (isStatic) {
        this.#staleFiles.add(sandboxFileName);
        const message = await attempt(() => this.#load());
        this.#staleFiles.add(sandboxFileName);
        if (message !== null) return { test: null, message };
      }
      const selected = new Set(testFilter ?? this.#tests.map(({ id }) => id));
      return await this.#runUntilFailure(this.#tests.filter(({ id }) => selected.has(id)));
    } finally {
      instrumentation.activeMutant = undefined;
    }
  }

  /** Begins with the tests that have killed most mutants for their time. */
  async #runUntilFailure(tests: readonly LoadedTest[]): Promise<Failure | null> {
    const estimateCost = ({ id }: LoadedTest): number =>
      (this.#durationsMs.get(id) ?? 0) / (1 + 10 * (this.#kills.get(id) ?? 0));
    for (const test of tests.toSorted((a, b) => estimateCost(a) - estimateCost(b))) {
      const startedAt = performance.now();
      const message = await attempt(test.run);
      this.#durationsMs.set(test.id, performance.now() - startedAt);
      if (message === null) continue;
      this.#kills.set(test.id, (this.#kills.get(test.id) ?? 0) + 1);
      return { test, message };
    }
    return null;
  }

  /** Loads the test files, the stale files, and every module between them. */
  async #load(): Promise<void> {
    const modules = await this.#modules;
    const { collectTests } = (await modules.import(testApiPath)) as typeof TestApi;
    const staleIds = new Set([...this.#staleFiles, ...this.#files.map(toPath)]);
    for (const id of staleIds) {
      const module = modules.evaluatedModules.getModuleById(id);
      if (module === undefined) continue;
      for (const importer of module.importers) staleIds.add(importer);
      modules.evaluatedModules.invalidateModule(module);
    }

    const tests: LoadedTest[] = [];
    for (const file of this.#files) {
      const collected = await collectTests(() => modules.import(toPath(file)));
      tests.push(...collected.map((test, index) => ({ ...test, id: `${file}#${index}` })));
    }
    this.#tests = tests.filter(({ name }) => !speedTests.test(name));
    this.#staleFiles.clear();
  }
}

export const strykerPlugins = [
  { kind: 'TestRunner', name: 'loaded-tests', factory: () => new TestRunner() },
  { kind: 'Ignore', name: 'exclusions', factory: () => ({ shouldIgnore: findExclusionReason }) },
];

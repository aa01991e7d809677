/** Runs the GitHub action's drill step, with a stand-in for paws-top. */
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { execa } from 'execa';
import { expect, test } from 'vitest';
import { parse } from 'yaml';
import { createTestFolder } from '../helpers/temporary-folder.ts';

type Values = Readonly<Record<string, string>>;
type Step = { readonly id?: string; readonly run: string; readonly env?: Values };
type Action = {
  readonly inputs: Readonly<Record<string, { readonly default: string }>>;
  readonly runs: { readonly steps: readonly Step[] };
};
type StepResult = {
  readonly code: number | undefined;
  /** The arguments of each call of paws-top, without the report files. */
  readonly calls: readonly (readonly string[])[];
  readonly summary: string;
  readonly verdict: string | undefined;
};

const actionPath = join(import.meta.dirname, '..', '..', '.github', 'actions', 'drill');
const action: Action = parse(readFileSync(join(actionPath, 'action.yml'), 'utf8'));

/** `scripts` has the stand-in's shell code for each command of paws-top. The other commands succeed. */
async function runDrillStep(inputs: Values, scripts: Values = {}): Promise<StepResult> {
  const folder = createTestFolder();
  const cases = Object.entries(scripts).map(([command, script]) => `${command}) ${script};;`);
  const standIn = `#!/bin/sh\nprintf '%s\\t' "$@" >> calls\necho >> calls\ncase $1 in ${cases.join(' ')} esac\n`;
  writeFileSync(join(folder, 'paws-top'), standIn, { mode: 0o755 });

  const step = action.runs.steps.find(({ id }) => id === 'drill');
  const env: Record<string, string> = {
    PATH: [folder, dirname(process.execPath), process.env.PATH].join(':'),
    GITHUB_ACTION_PATH: actionPath,
    GITHUB_OUTPUT: 'output',
    GITHUB_STEP_SUMMARY: 'summary',
    RUNNER_TEMP: folder,
  };
  for (const [name, expression] of Object.entries(step?.env ?? {})) {
    const [, input = ''] = /inputs\.(\S+)/.exec(expression) ?? [];
    env[name] = inputs[input] ?? action.inputs[input]?.default ?? '';
  }
  const { exitCode } = await execa('bash', ['-ec', step?.run ?? ''], { cwd: folder, env, reject: false });

  const read = (name: string): string =>
    existsSync(join(folder, name)) ? readFileSync(join(folder, name), 'utf8') : '';
  const lines = read('calls').split('\t\n').slice(0, -1);
  return {
    code: exitCode,
    calls: lines.map((line) => line.split('\t').filter((arg) => !/^--(junit|html)=/.test(arg))),
    summary: read('summary'),
    verdict: /^verdict=(.*)$/m.exec(read('output'))?.[1],
  };
}

test('no script of the action contains an expression', () => {
  expect(action.runs.steps.filter(({ run }) => run.includes('${{'))).toEqual([]);
});

test('by default, it waits for the stack, runs the suite, and uses the scorecard as the summary', async () => {
  expect(await runDrillStep({ project: 'shop' }, { drill: 'echo "### scorecard"' })).toEqual({
    code: 0,
    calls: [
      ['status', '--wait', '--timeout=180', '--project=shop'],
      ['drill', 'suite', '--markdown', '--project=shop', '--yes'],
    ],
    summary: '### scorecard\n\n',
    verdict: 'passed',
  });
});

test.each([
  [1, 'failed'],
  [2, 'not-run'],
  [3, 'inconclusive'],
  [69, 'error'],
])('exit code %i is kept, with the verdict %s and the output as code', async (code, verdict) => {
  const result = await runDrillStep({ drill: 'x' }, { drill: `printf '\`\`\`\\r# a\\n'; echo why >&2; exit ${code}` });
  expect(result).toMatchObject({ code, verdict });
  expect(result.summary).toBe(
    `### Failure drills: ${verdict} (exit code ${code})\n\n    \`\`\`\n    # a\n\nLast messages:\n\n    why\n`,
  );
});

test('no drill runs on a stack that does not become ok', async () => {
  const result = await runDrillStep({ up: 'full' }, { status: 'echo DEGRADED; exit 1' });
  expect(result).toMatchObject({ code: 2, verdict: 'not-run', summary: expect.stringContaining('    DEGRADED') });
  expect(result.calls.map(([command]) => command)).toEqual(['up', 'status']);
});

test.each([
  [{}, ['--project=paws']],
  [{ project: 'ci' }, ['--project=ci']],
  [{ 'stack-flags': '-n staging' }, ['-n', 'staging']],
])('with up and %j, every command names the included stack', async (inputs, flags) => {
  const { calls } = await runDrillStep({ up: 'full', ...inputs });
  expect(calls).toEqual(['up', 'status', 'drill'].map((command) => expect.arrayContaining([command, ...flags])));
});

test('a project file is allowed only if the workflow names it, and before anything reads it', async () => {
  const { calls } = await runDrillStep({ trust: 'my shop/.paws-top.yaml', project: 'shop' });
  expect(calls[0]).toEqual(['trust', 'allow', 'my shop/.paws-top.yaml', '--yes']);
  expect(calls.map(([command]) => command)).toEqual(['trust', 'status', 'drill']);
});

test('quotes group the words of flags, and nothing is expanded', async () => {
  const flags = `--workload "echo '$HOME' *"\n--app-text='a  b' $(pwd)`;
  const { calls } = await runDrillStep({ file: 'my drill.yaml', wait: '0', 'drill-flags': flags });
  expect(calls).toEqual([
    ['drill', '--file=my drill.yaml', '--workload', "echo '$HOME' *", '--app-text=a  b', '$(pwd)', '--yes'],
  ]);
});

test('an unclosed quote is a usage error, and nothing runs', async () => {
  const result = await runDrillStep({ 'drill-flags': '--workload "make' });
  expect(result).toMatchObject({ code: 64, calls: [], summary: expect.stringContaining('drill-flags has a quote') });
});

test('a cancelled job interrupts the drill, and waits for its report', async () => {
  const drill = `trap 'echo undone; exit 130' INT; kill -TERM $PPID; while :; do sleep 0.1; done`;
  const result = await runDrillStep({ drill: 'x' }, { drill });
  expect(result).toMatchObject({ code: 130, verdict: 'error', summary: expect.stringContaining('    undone') });
});

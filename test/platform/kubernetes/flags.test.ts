import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { type ParsedArguments, parseArguments } from '../../../source/commands/arguments.ts';
import { resolveEngineHosts } from '../../../source/commands/hosts.ts';
import { withoutSelectingFlags } from '../../../source/commands/stack-switcher.ts';
import { targetAt } from '../../../source/platform/kubernetes/client/kubeconfig.ts';
import { errorWithCode } from '../../helpers/code-matchers.ts';
import type { Flags } from '../../helpers/flags.ts';
import { allowFile } from '../../trust/allow-file.ts';
import { folderWith, kubeconfigOf } from './mock-server.ts';

const parse = (line: string): ParsedArguments => parseArguments(line.split(' '), () => '') as ParsedArguments;

test.each<[string, Partial<Flags<'logs'>>]>([
  ['--context prod -n x', { kubeContext: 'prod', namespace: 'x' }],
  ['status --context=a=b -nx', { kubeContext: 'a=b', namespace: 'x' }],
  ['status --context 007 -n=1', { kubeContext: '007', namespace: '1' }],
  ['-n logs status --context 3', { kubeContext: '3', namespace: 'logs' }],
  ['logs --grep x --context 3 --context prod', { kubeContext: 'prod', context: 3 }],
  ['--context=prod logs --context=3 --grep x', { kubeContext: 'prod', context: 3 }],
])('parses %s', (line, flags) => expect(parse(line).flags).toMatchObject(flags));

test.each(['logs --grep x --context 3', 'logs --grep -nx', 'logs --grep -n', 'logs -- --context=x'])(
  '%s does not ask for Kubernetes',
  (line) => {
    const { flags, args } = parse(line);
    expect([flags.kubeContext, flags.namespace, args.join().includes('kube')]).toEqual([undefined, undefined, false]);
  },
);

test.each([
  ['status --context', 'usage.missing-value', '--context'],
  ['status -n', 'usage.missing-value', '--namespace'],
  ['status --context a --context b', 'usage.duplicate-flag', '--context'],
  ['status -no-color', 'usage.unknown-flag', '-no-color'],
  ['status -n x --host unix:///none', 'usage.conflicting-flags', '--namespace'],
])('rejects %s', (line, code, flag) => {
  expect(() => parse(line)).toThrow(expect.objectContaining(errorWithCode(code, flag)));
});

/** Returns "CONTEXT/NAMESPACE", or null for a container engine. Nothing is contacted. */
async function select(line: string, project?: string): Promise<string | null> {
  const named = (name: string) =>
    kubeconfigOf(name, { server: 'https://127.0.0.1:1' }, {}, { namespace: `${name}-ns` });
  const HOME = folderWith({ dev: named('dev'), prod: named('prod'), ...(project && { '.paws-top.yaml': project }) });
  const before = process.cwd();
  process.chdir(HOME);
  onTestFinished(() => process.chdir(before));
  const env = { HOME, KUBECONFIG: `dev:${join(HOME, 'prod')}`, DOCKER_HOST: `unix://${HOME}/none` };
  if (project !== undefined && !line.includes('--config')) await allowFile(join(HOME, '.paws-top.yaml'), env);
  const { flags, command } = parse(line);
  const { host } = await resolveEngineHosts(flags, command, env);
  if (!host?.includes('127.0.0.1:1')) return null;
  const { context, namespace } = await targetAt(host, env);
  return `${context}/${namespace}`;
}

const project = 'kubernetes:\n  context: prod\n  namespace: shop\n';
test.each([
  ['status', undefined, null],
  ['status', '# kubernetes:\nstack: shop\n', null],
  ['status -n x', undefined, 'dev/x'],
  ['status --kubeconfig prod', undefined, 'prod/prod-ns'],
  ['status', project, 'prod/shop'],
  ['status', '{"kubernetes": {"namespace": "shop"}}', 'dev/shop'],
  ['status --config .paws-top.yaml', project, 'prod/shop'],
  ['status -n x', project, 'prod/x'],
  ['status --context prod', project, 'prod/shop'],
  ['status --context dev', project, 'dev/dev-ns'],
  ['status --host unix:///none', project, null],
  ['heal', 'kubernetes:\n  context: deleted\n', null],
])('%s with the project file %j selects %s', async (line, file, expected) => {
  expect(await select(line, file)).toBe(expected);
});

test.each([
  ['status --project x', 'usage.conflicting-flags'],
  ['heal --context deleted', 'usage.unknown-context'],
])('%s fails with %s', (line, code) => expect(select(line, project)).rejects.toMatchObject({ code }));

test.each([
  ['cli.js --context a -n b --kubeconfig=c --no-color', 'cli.js --color=false'],
  ['cli.js --project a --compose-file a.yaml --read-only', 'cli.js --read-only=true'],
  ['cli.js -nb --context=a --cluster c --interval 500', 'cli.js --interval=500'],
  ['cli.js --patroni-config -new.yml -n b', 'cli.js --patroni-config=-new.yml'],
])('switching stacks turns %s into %s', (before, after) => {
  expect(withoutSelectingFlags(before.split(' ')).join(' ')).toBe(after);
});

import { execFileSync, spawnSync } from 'node:child_process';
import { describe, expect, test } from 'vitest';
import { formatCommand } from '../../../source/base/redact/arguments.ts';
import { parseCommandTemplate } from '../../../source/config/command-template.ts';
import { parseProjectFile } from '../../../source/config/project-file.ts';
import { parseDrillFile } from '../../../source/drills/file/drill-file.ts';
import { describeSharedCommand, resolveFaultCommands } from '../../../source/platform/commands/resolve.ts';
import type { CommandTarget } from '../../../source/platform/faults/injector.ts';
import type { PlatformFault } from '../../../source/platform/faults/kinds.ts';
import { errorWithCode } from '../../helpers/code-matchers.ts';

const failing = (code: string, ...values: string[]) => expect.objectContaining(errorWithCode(code, ...values));
const parseFile = (faults: string, env = {}) => parseProjectFile(`faults: ${faults}`, '/etc/shop/members.yaml', env);

function memberAt(name: string, host: string, system = 'redis', port = 6379): CommandTarget {
  return { name, system, container: '', ports: [{ host, port }], addresses: [host] };
}
const cache1 = memberAt('cache1', '10.0.0.1');
const members = [cache1, memberAt('cache2', '10.0.0.2'), memberAt('watcher1', '10.0.0.1', 'sentinel', 26379)];

function resolve(faults: string, fault: PlatformFault, target = cache1) {
  return resolveFaultCommands(fault, target, { file: parseFile(faults), members: [target, ...members.slice(1)] });
}

describe('a command line', () => {
  test.for([
    `a 'b c' "d e" f\\ g`,
    `a '' "" x''y`,
    `a "it's" 'say "no"' "\\"" "\\\\" "\\n"`,
    `a 'x; y | z > $HOME' ünï`,
    'a \\\n  b\tc',
  ])('is split as a shell splits it, and can be typed again as it is shown: %s', (line) => {
    const splitInShell = (text: string) =>
      execFileSync('/bin/sh', ['-c', `printf '%s\\0' ${text}`], { encoding: 'utf8' })
        .split('\0')
        .slice(0, -1);
    const words = parseCommandTemplate(line, []);
    expect(words).toEqual(splitInShell(line));
    expect(splitInShell(formatCommand(words))).toEqual(words);
  });

  test.for([
    ['', 'empty'],
    ["'' a", 'empty'],
    ['a && b', 'sh -c'],
    ['a | b', 'sh -c'],
    ['a $HOME', 'sh -c'],
    ['a\nb', 'line break'],
    ["a 'b", 'unmatched'],
    ['a “b”', 'typographic'],
    ['A=1 b', 'env'],
    ['{name} stop', 'placeholder'],
    ['ssh {hots}', '{host}'],
    ['a \0', 'NUL'],
  ] as const)('is rejected: %j', ([line, word]) => {
    expect(() => parseCommandTemplate(line, ['name', 'host'])).toThrow(failing('usage', word));
  });

  test("keeps other programs' braces", () => {
    const words = ['a', '$' + '{HOME}', '%{http_code}', '{{end}}', '{"a":1}', '{}'];
    expect(parseCommandTemplate(words.map((word) => `'${word}'`).join(' '), [])).toEqual(words);
  });

  test('is shown without secrets, and a control character hides nothing', () => {
    expect(formatCommand(['env', 'PGPASSWORD=hunter2', 'psql'])).toBe('env PGPASSWORD=… psql');
    expect(formatCommand(['a', '\x1b]', 'rm', 'x\ny'])).toBe("a '\\u001b]' rm 'x\\ny'");
  });
});

describe('a members file', () => {
  test.for([
    ['telnet', 'usage', 'ssh'],
    ['{}', 'usage', 'preset'],
    ['{ kill: a }', 'usage', 'start'],
    ['{ cut-off: a, reconnect: b }', 'usage', 'is-cut-off'],
    ['{ preset: ssh, frezee: a }', 'usage.unknown-key', 'freeze'],
    ['{ preset: ssh, units: { rediss: a } }', 'usage.unknown-key', 'redis'],
    ['{ preset: ssh, units: { redis: "redis*" } }', 'usage', 'unit'],
    ['{ preset: ssh, user: -oProxyCommand=x }', 'usage', 'user'],
    ['{ user: admin, kill: a, start: b }', 'usage', 'preset'],
    ['{ kill: [a, b], start: b }', 'usage', 'command line'],
  ] as const)('is rejected with faults: %s', ([faults, code, word]) => {
    expect(() => parseFile(faults)).toThrow(expect.objectContaining({ message: expect.stringContaining(word) }));
    expect(() => parseFile(faults)).toThrow(expect.objectContaining({ code: expect.stringContaining(code) }));
  });

  test('has its variables expanded, except in commands', () => {
    const { faults } = parseFile(`{ preset: ssh, user: $ME, kill: "sh -c 'a $ME $UNSET'" }`, { ME: 'admin' });
    expect(faults).toEqual({ preset: 'ssh', user: 'admin', kill: ['sh', '-c', 'a $ME $UNSET'] });
  });

  test('has its placeholders filled in, and its commands run in its folder', () => {
    const faults = `{ cut-off: "./cut {name} {system} {host}:{port} {unit} {peers}", reconnect: b, is-cut-off: "c {peer}" }`;
    expect(resolve(faults, { kind: 'partition', from: 'all' })).toMatchObject({
      run: ['./cut', 'cache1', 'redis', '10.0.0.1:6379', 'redis-server', '10.0.0.1,10.0.0.2'],
      sign: { check: ['c', '10.0.0.2'] },
      folder: '/etc/shop',
    });
  });

  test.for(['-oProxyCommand=x', 'a;b', 'a b', '$(a)', "a'b", 'a\nb', '*', '../a', ''])(
    'gives no command the name or host %j',
    (value) => {
      const refused = failing('precondition.invalid-placeholder');
      expect(() => resolve('{ kill: "a {name}", start: b }', { kind: 'kill' }, memberAt(value, 'a'))).toThrow(refused);
      expect(() => resolve('ssh', { kind: 'kill' }, memberAt('a', value))).toThrow(refused);
    },
  );

  test('may name a member freely if no command uses the name', () => {
    expect(resolve('ssh', { kind: 'kill' }, memberAt('my cache', '::1')).run).toContain('::1');
  });

  test('must not give two members of a system the same command, and is warned about other systems', () => {
    const describeKill = (kill: string) =>
      describeSharedCommand({ kind: 'kill' }, cache1, { file: parseFile(`{ kill: "${kill}", start: b }`), members });
    expect(() => describeKill('a')).toThrow(failing('precondition.ambiguous-command', 'cache1', 'cache2'));
    expect(describeKill('a {host}')).toEqual([expect.stringContaining('watcher1')]);
    expect(describeKill('a {host} {unit}')).toEqual([]);
  });
});

describe('the SSH preset', () => {
  test('logs in without a prompt, ends the options before the host, and needs no sudo as root', () => {
    const { run, undo } = resolve('{ preset: ssh, user: root, units: { redis: "redis@{port}" } }', { kind: 'pause' });
    const ssh = ['ssh', '-o', 'BatchMode=yes', '-o', 'ConnectTimeout=10', '-l', 'root', '--', '10.0.0.1'];
    expect(run).toEqual([...ssh, 'systemctl kill -s STOP redis@6379']);
    expect(undo).toEqual([...ssh, 'systemctl kill -s CONT redis@6379']);
  });

  test("never filters the member's own host, and needs iptables only if that has other members", () => {
    const cutOff = (target: CommandTarget) => resolve('ssh', { kind: 'partition', from: 'all' }, target).run.at(-1);
    expect(cutOff(cache1)).toMatch(/iptables.* IPAddressDeny="10.0.0.2"$/);
    expect(cutOff(memberAt('cache3', '10.0.0.3'))).toBe(
      'sudo -n systemctl set-property --runtime redis-server IPAddressDeny="10.0.0.1 10.0.0.2"',
    );
  });

  /** Runs a command's remote line here, where `systemctl` is a function with these cases. */
  function runWithStub(argv: readonly string[] | undefined, cases: string) {
    return spawnSync('sh', ['-c', `systemctl() { case $1 in ${cases} esac; }; ${argv?.at(-1)}`], { encoding: 'utf8' });
  }
  const kill = resolve('{ preset: ssh, user: root }', { kind: 'kill' });

  test.for([
    ['Failed to send signal SIGKILL to auxiliary processes: Invalid argument', 0, 'stopped\n'],
    ['Access denied', 1, 'Access denied\n'],
  ] as const)('stops the unit only if it was killed: %s', ([error, status, stdout]) => {
    const result = runWithStub(kill.run, `kill) echo ${error} >&2; return 1;; stop) echo stopped;;`);
    expect(result).toMatchObject({ status, stdout });
  });

  test('refuses a unit without a process, and names the one that runs', () => {
    const check = (state: string) =>
      runWithStub(kill.preflight?.argv, `show) echo ${state};; list-units) echo db@15-main.service loaded;;`);
    expect(check('running').status).toBe(0);
    expect(check('exited')).toMatchObject({ status: 1, stdout: expect.stringContaining('db@15-main') });
  });

  test('has single commands replaced', () => {
    const { run, undo } = resolve('{ preset: ssh, kill: "a {host}" }', { kind: 'kill' });
    expect(run).toEqual(['a', '10.0.0.1']);
    expect(undo.at(-1)).toBe('sudo -n systemctl start --no-block redis-server');
  });

  test('refuses a partition from single systems, or from a peer without an address', () => {
    expect(() => resolve('ssh', { kind: 'partition', from: ['sentinel'] })).toThrow(
      failing('precondition.unsupported'),
    );
    const context = { file: parseFile('ssh'), members: [...members, { ...memberAt('cache3', 'gone'), addresses: [] }] };
    expect(() => resolveFaultCommands({ kind: 'partition', from: 'all' }, cache1, context)).toThrow(
      failing('precondition.invalid-placeholder', '{peers}'),
    );
  });
});

describe("a drill file's run step", () => {
  const parseStep = (keys: string) => parseDrillFile(`steps: [{ ${keys} }]`, '/etc/shop/night.yaml').steps[0];

  test.for([
    ['run: a, target: redis.master', 'undo'],
    ['run: a, undo: b', 'target'],
    ['run: "a {unit}", undo: b, target: redis.master', '{unit}'],
    ['run: a, undo: b, target: redis.master, timeout: 0s', 'timeout'],
    ['run: a, undo: b, break: kill, target: redis.master', 'exactly one'],
    ['break: command, target: redis.master', 'command'],
  ] as const)('is rejected: %s', ([keys, word]) => {
    expect(() => parseStep(keys)).toThrow(
      expect.objectContaining({ kind: 'usage', message: expect.stringContaining(word) }),
    );
  });

  test('keeps its commands out of JSON, and needs a check on a container', () => {
    const step = parseStep('run: "a --password hunter2", undo: b, target: redis.master');
    expect(JSON.stringify(step)).not.toContain('hunter2');

    const fault = step?.kind === 'drill' && typeof step.drill === 'object' ? step.drill.breaks[0]?.fault : undefined;
    expect(resolve('ssh', fault as PlatformFault)).toMatchObject({ undo: ['b'], sign: { ports: cache1.ports } });
    expect(() => resolve('ssh', fault as PlatformFault, { ...cache1, container: 'shop-cache-1' })).toThrow(
      failing('precondition.fault-unobservable', 'check'),
    );
  });
});

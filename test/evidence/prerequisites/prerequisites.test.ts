import { spawnSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { findAddressObstacle } from '../../../source/evidence/prerequisites/addresses.ts';
import { judgeClocks } from '../../../source/evidence/prerequisites/clocks.ts';
import { openContainerFiles } from '../../../source/evidence/prerequisites/container-files.ts';
import { checkPrerequisites } from '../../../source/evidence/prerequisites/prerequisites.ts';
import { InspectionFacts } from '../../../source/evidence/rules/fact-reads.ts';
import type { ContainerDetails } from '../../../source/platform/container.ts';
import type { Platform } from '../../../source/platform/platform.ts';
import { assessSnapshot } from '../../../source/stack/assess.ts';
import type { ExaminedMember } from '../../../source/systems/clients/connection.ts';
import { createReadFailureCollector } from '../../../source/systems/clients/read-failures.ts';
import { findDifferingPort, listPrograms, measureClock } from '../../../source/systems/clients/read-prerequisites.ts';
import type { InspectionContext, PrerequisiteReader } from '../../../source/systems/contract/diagnosis/inspection.ts';
import { parseSettings } from '../../../source/systems/repmgr/settings.ts';
import { healthySnapshot } from '../../helpers/snapshots.ts';
import { dayMs, issueCertificate } from './dated-certificates.ts';

/** Runs commands on this machine. Its `getent` knows only db.example. */
const engine = {
  listeningPorts: async () => [2380, 2443],
  control: {
    async command(_id: string, [program = '', ...args]: readonly string[]) {
      if (program === 'getent') return { exitCode: args.includes('db.example') ? 0 : 2, output: '' };
      const { status, stdout } = spawnSync(program, args, { encoding: 'utf8' });
      return { exitCode: status, output: stdout };
    },
  },
} as unknown as Platform;

const inContainer = (name: string, address: string | null): ExaminedMember =>
  ({
    platform: engine,
    access: { member: { system: 'patroni', name }, endpoint: null, postgres: null },
    details: { container: { id: name, name, service: name }, origin: {}, networks: [{ address, aliases: [] }] },
  }) as unknown as ExaminedMember;

test.each([
  ['test ! -f /archive/%f && cp %p /archive/%f', ['test', 'cp']],
  ['PGPASSWORD="a b;c" /opt/wal-g wal-push "%p" 2>&1 | logger', ['/opt/wal-g', 'logger']],
  ['bash /scripts/promote.sh %n', ['bash', '/scripts/promote.sh']],
  ['gzip < %p > /archive/$(date; hostname)', ['gzip']],
  ['/opt/new %p || /opt/old %p', []],
  ['while [ ! -e /tmp/x ]; do sleep 5; done', []],
  ['PATH=/srv/tools archive %p', []],
  ['. /etc/profile; archive %p', []],
  ['$HOME/archive %p', []],
  ['./archive %p', []],
  ['(disabled)', []],
  ['', []],
])('the command `%s` certainly needs %j', (command, paths) => {
  expect(listPrograms(command).map(({ path }) => path)).toEqual(paths);
});

test('programs are looked for by a shell, which runs none of them', async () => {
  const files = openContainerFiles(engine, inContainer('pg1', null).details as ContainerDetails);
  const paths = ['/bin/sh', 'cp', 'exit', 'no-such-program', '/usr/pgsql-0/bin/repmgr', '/etc/passwd'];
  const defects = await files.checkPrograms([
    ...paths.map((path) => ({ path })),
    { path: '/etc/passwd', isInterpreted: true },
  ]);
  expect(defects).toEqual([null, null, null, 'does not exist', 'does not exist', 'is not executable', null]);
});

test("repmgr's commands are reduced to their programs, so that no secret is recorded", () => {
  const settings = parseSettings("promote_command='PGPASSWORD=hush /usr/bin/repmgr standby promote -d ''a b''' # on");
  expect(settings).toMatchObject({ programs: [{ setting: 'promote_command', path: '/usr/bin/repmgr' }] });
  expect(JSON.stringify(settings)).not.toContain('hush');
});

test.each([
  ['pg1', null],
  ['10.0.0.1', null],
  ['db.example', null],
  ['192.0.2.7', null],
  ['127.0.0.1', /itself/],
  ['0.0.0.0', /itself/],
  ['10.0.0.2', /is pg2/],
  ['pg1.old.example', /pg2 cannot resolve/],
])('a member advertises %s', async (host, why) => {
  const peers = [inContainer('pg2', '10.0.0.2')];
  const finding = await findAddressObstacle(
    inContainer('pg1', '10.0.0.1'),
    { setting: 'connect_address', host },
    peers,
  );
  expect(finding?.text ?? null).toEqual(why && expect.stringMatching(why));
});

test.each([
  ['its own port', 'pg1', 2380, false],
  ['the port of a proxy beside it', 'pg1', 2443, false],
  ['a port that another host may forward', 'db.example', 2390, false],
  ['a closed port', 'pg1', 2390, true],
])('a member advertises %s', async (_, host, port, isObstacle) => {
  const differingPort = findDifferingPort(`${host}:${port}`, 'http://127.0.0.1:7001, http://0.0.0.0:2380/');
  const address = { setting: 'its peer URL', host, differingPort };
  const finding = await findAddressObstacle(inContainer('pg1', '10.0.0.1'), address, [inContainer('pg2', '10.0.0.2')]);
  expect(finding !== null).toBe(isObstacle);
});

test('the loopback is a good address for a single member, and between members on one network stack', async () => {
  const address = { setting: 'connect_address', host: '127.0.0.1' };
  expect(await findAddressObstacle(inContainer('pg1', '10.0.0.1'), address, [])).toBeNull();
  expect(await findAddressObstacle(inContainer('pg1', null), address, [inContainer('pg2', null)])).toBeNull();
});

test.each([
  ['all far from ours', [60_000, 60_010, 59_990], 5, []],
  ['one apart from the others, although it agrees with ours', [60_000, 60_000, 0], 5, ['m2']],
  ['two, of which one agrees with ours', [-9_000, 0], 5, ['m0']],
  ['within the round trip', [0, 7_000], 1_500, []],
  ['a single one', [60_000], 5, []],
])('clocks: %s', (_, offsets, halfTripMs, wrong) => {
  const clocks = offsets.map((ms, index) => ({ member: `m${index}`, ms, halfTripMs }));
  expect(judgeClocks('redis', clocks).map(({ member }) => member)).toEqual(wrong);
});

test('the true offset of a clock is within the margin of its measurement', async () => {
  const clock = await measureClock(async () => Math.floor((Date.now() + 9_000) / 1_000) * 1_000, 1_000);
  expect(Math.abs((clock?.ms ?? 0) - 9_000)).toBeLessThanOrEqual(clock?.halfTripMs ?? -1);
});

/** Returns a function that inspects patroni1, and keeps its facts between calls. */
function createCheck(reader: PrerequisiteReader, member: ExaminedMember) {
  const snapshot = healthySnapshot();
  const kept = new Map();
  const unchecked = createReadFailureCollector();
  const stack = { snapshot, report: assessSnapshot(snapshot), access: [member.access], containers: [], unchecked };
  function check(now: number) {
    const facts = new InspectionFacts(stack as never, kept, now);
    const context = { ...stack, facts, members: [member], hasKnownProblem: () => false };
    return checkPrerequisites('patroni', [reader], [member], context as unknown as InspectionContext, () => now);
  }
  return { check, unchecked };
}

test('facts are read every 3 minutes, and again before a certificate is called expired', async () => {
  const ca = issueCertificate('ca', [-400, 400]);
  let certificate = issueCertificate('node', [-1, 60_000 / dayMs], ca);
  let now = Date.now();
  let reads = 0;
  const reader: PrerequisiteReader = async () => {
    reads++;
    const files = { readCertificates: async () => certificate.pem, checkPrograms: async () => [] };
    return { files, certificateFiles: [{ setting: 'cert', path: '/cert', kind: 'own' }] };
  };
  const { check } = createCheck(reader, { ...inContainer('patroni1', null), details: null });
  async function checkAfter(ms: number) {
    now += ms;
    const findings = await check(now);
    return { reads, codes: findings.map(({ code }) => code) };
  }

  expect(await checkAfter(0)).toEqual({ reads: 1, codes: ['patroni.certificate-expiring'] });
  expect(await checkAfter(30_000)).toEqual({ reads: 1, codes: ['patroni.certificate-expiring'] });
  expect(await checkAfter(60_000)).toEqual({ reads: 2, codes: ['patroni.certificate-expired'] });
  certificate = issueCertificate('node', [-1, 300], ca);
  expect(await checkAfter(5_000)).toEqual({ reads: 3, codes: [] });
  expect(await checkAfter(170_000)).toEqual({ reads: 3, codes: [] });
  expect(await checkAfter(30_000)).toEqual({ reads: 4, codes: [] });
});

test('a program in a folder that may not be searched is listed as unchecked', async () => {
  const platform = { control: { command: async () => ({ exitCode: 0, output: 'unknown\nusable\n' }) } };
  const member = { ...inContainer('patroni1', null), platform: platform as unknown as Platform };
  const programs = ['/private/archive', '/bin/cp'].map((path) => ({
    path,
    setting: 'archive_command',
    consequence: 'cannot archive',
    blocksFailover: false,
  }));
  const { check, unchecked } = createCheck(async () => ({ programs }), member);
  expect(await check(Date.now())).toEqual([]);
  expect(unchecked.messages()).toEqual([expect.stringContaining('/private/archive')]);
});

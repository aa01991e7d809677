import { StackError } from '../../../base/errors.ts';
import type { EtcdPeer } from '../../../base/usage.ts';
import { option } from '../../find/command.ts';
import { outerConfig } from '../../find/config.ts';
import { untilSettled, untilWell } from '../../kit/actions/health.ts';
import { answering, memberTarget } from '../../kit/actions/targets.ts';
import { isDataInside } from '../../kit/data-inside.ts';
import { previewOf, refusal } from '../../kit/preview.ts';
import type { Action, ActionMeans, Given, Running } from '../../kit/types.ts';
import { until } from '../../kit/until.ts';
import { parseRoster } from '../ask/answers.ts';
import { etcdFinding } from '../find.ts';
import { callEtcd } from './space.ts';

const callDeadlineMs = 5_000;
/** A joining member copies the whole database (up to 8 GB) before it publishes its name. */
const joinDeadlineMs = 300_000;
/** etcd rejects new members until the existing ones have been connected for 5 s (server.go, HealthInterval). */
const takenInDeadlineMs = 20_000;

/** The configuration of the member that will rejoin the cluster. */
type Joiner = {
  readonly service: string;
  readonly container: string;
  readonly name: string;
  readonly peerUrls: readonly string[];
  /** The directory that holds all of etcd's persistent data. */
  readonly data: string;
  readonly argv: readonly string[];
};

/** Imported lazily, because the action table is loaded before the first frame is rendered. */
const composing = () => import('../../kit/actions/by-compose.ts');

/** @throws StackError `precondition` if the configuration cannot be determined or does not allow a rejoin */
async function joinerOf({ targets, means }: Pick<Given, 'targets' | 'means'>): Promise<Joiner> {
  const [target] = targets;
  const details = (await means.containers()).find(({ container }) => container.name === target?.container);
  const service = details?.container.service ?? null;
  if (details === undefined || service === null) throw new StackError('precondition', 'no Compose service made it');
  if (isDataInside(details)) {
    throw new StackError(
      'precondition',
      `${service} has no volume with a name, on which its new data could wait for it`,
    );
  }
  const { args, env } = outerConfig(details, etcdFinding);
  const set = (name: string): string | null => option(args, name) ?? env[variable(name)] ?? null;
  const [folder, urls] = [set('data-dir'), set('initial-advertise-peer-urls')];
  if (folder === null || urls === null) {
    const what = folder === null ? 'where its data lies' : 'its address among the members';
    throw new StackError('precondition', `${what} is not configured from outside`);
  }
  return {
    service,
    container: details.container.name,
    name: set('name') ?? 'default',
    peerUrls: urls.split(','),
    data: `${folder.replace(/\/$/, '')}/member`,
    argv: details.argv,
  };
}

const variable = (flag: string): string => `ETCD_${flag.toUpperCase().replaceAll('-', '_')}`;

const emptying = ({ service, data }: Joiner): readonly string[] => [
  ...['run', '--rm', '--no-deps', '--entrypoint', 'rm', service],
  ...['-rf', data],
];

/** Deletes the member's data. A missing `rm` (image without a shell) is tolerated: a lost volume leaves nothing to delete. */
async function empty(joiner: Joiner, { means, say }: Running): Promise<void> {
  const { byCompose } = await composing();
  try {
    await byCompose(means, emptying(joiner), { what: `emptying ${joiner.data}` });
    say(`${joiner.service} stopped, its data thrown away`);
  } catch (error) {
    if (!(error instanceof StackError) || !/executable file not found|no such file or directory/.test(error.message))
      throw error;
    say(`${joiner.service} stopped; its image has no rm, so what lies in ${joiner.data} stays`);
  }
}

const onceName = ({ container }: Joiner): string => `${container}-joins`;

/** Compose arguments for a one-off join container. Existing flags are rewritten, as etcd rejects a setting given twice. */
function joining(joiner: Joiner, settings: Readonly<Record<string, string>>): readonly string[] {
  let [program = '', ...words] = joiner.argv;
  const env: string[] = [];
  for (const [name, value] of Object.entries(settings)) {
    const flag = new RegExp(`(--?${name}(?:=|\\s+))[^\\s"']+`);
    const at = words.findIndex((word) => new RegExp(`^--?${name}$`).test(word));
    if (at !== -1) words = words.with(at + 1, value);
    else if (words.some((word) => flag.test(word))) words = words.map((word) => word.replace(flag, `$1${value}`));
    else env.push('--env', `${variable(name)}=${value}`);
  }
  return [
    ...['run', '--rm', '--detach', '--no-deps', '--use-aliases', '--name', onceName(joiner)],
    ...env,
    ...['--entrypoint', program, joiner.service, ...words],
  ];
}

const existing = (members: string) => ({ 'initial-cluster-state': 'existing', 'initial-cluster': members });

const rosterAt = async (means: ActionMeans, at: string): Promise<readonly EtcdPeer[]> =>
  parseRoster(await callEtcd(means, at, '/v3/cluster/member/list', {}, callDeadlineMs));

const isOf = ({ name, peerUrls }: Joiner, peer: EtcdPeer): boolean =>
  peer.name === name || peer.peerUrls.some((url) => peerUrls.includes(url));

/** Removes the member from the cluster and adds it again, which gives it a new id. Returns the new member list. */
async function listAnew(joiner: Joiner, { means, say }: Running, at: string): Promise<readonly EtcdPeer[]> {
  const old = (await rosterAt(means, at)).find((peer) => isOf(joiner, peer));
  if (old !== undefined) {
    const ID = BigInt(`0x${old.memberId}`).toString();
    await callEtcd(means, at, '/v3/cluster/member/remove', { ID }, callDeadlineMs);
    say(`${joiner.service} taken out of the cluster`);
  }
  const add = () => callEtcd(means, at, '/v3/cluster/member/add', { peerURLs: joiner.peerUrls }, callDeadlineMs);
  const added = await until(
    () =>
      add().catch((error: unknown) => {
        if (error instanceof StackError && /unhealthy cluster/.test(error.message)) return null;
        throw error;
      }),
    { everyMs: 1_000, deadlineMs: takenInDeadlineMs, what: 'etcd takes a new member in' },
  );
  say(`${joiner.service} added anew`);
  return parseRoster(added);
}

/** Starts the member once with the join settings. Later starts read the membership from the data directory. */
async function joinOnce(joiner: Joiner, running: Running, at: string): Promise<void> {
  const { means } = running;
  const [{ byCompose }, roster] = await Promise.all([composing(), listAnew(joiner, running, at)]);
  const members = roster.flatMap((peer) => peer.peerUrls.map((url) => `${peer.name || joiner.name}=${url}`));
  await byCompose(means, joining(joiner, existing(members.join())), { what: `starting ${joiner.service} once` });
  const joined = async () =>
    (await rosterAt(means, at)).some((peer) => isOf(joiner, peer) && peer.name !== '') ? true : null;
  await until(joined, { everyMs: 300, deadlineMs: joinDeadlineMs, what: `${joiner.service} has joined` });
}

/** Runs `work` with the member's container stopped, and always restarts it. The undo is journaled in case we are killed. */
async function instead(joiner: Joiner, { means }: Running, work: () => Promise<void>): Promise<void> {
  const { service, container } = joiner;
  const once = onceName(joiner);
  const release = await means.keep(`${service} joins its cluster anew`, [
    { op: 'end', container: once, name: once },
    { op: 'start', container, name: service },
  ]);
  try {
    await means.engine.control.stop(container);
    await work();
  } finally {
    let left = true;
    try {
      await means.cli(['rm', '--force', once]); // safe: every acknowledged write is already on disk
      await means.engine.control.start(container);
      left = (await means.containers()).some(
        ({ container: { name, state } }) => name === container && state === 'exited',
      );
    } finally {
      await release({ left });
    }
  }
}

export const rejoin: Action = {
  id: 'etcd.rejoin',
  label: 'Rejoin cluster',
  does: 'Takes this member out of the cluster, throws its data away, and adds it anew; it copies the others.',
  scope: 'member',
  system: 'etcd',
  danger: 'destroys',
  many: false,
  ask: null,
  unavailable(target, seen) {
    const name = target.member ?? target.name;
    const { leader = null, quorum = { healthy: 0, needed: 1 } } = seen.report.etcd ?? {};
    if (leader === null || quorum.healthy < quorum.needed) return 'without a quorum nobody can take it in';
    if (leader === name) return 'it leads: move the leader first';
    const ails = seen.report.verdict.reasons.some(({ system, member }) => system === 'etcd' && member === name);
    return ails ? null : 'nothing is wrong with it';
  },
  async preview(given) {
    const { seen, means } = given;
    const at = answering('etcd', seen).find((name) => name !== given.targets[0]?.member);
    if (at === undefined) return refusal('no other member answers');
    const [joiner] = await Promise.all([joinerOf(given), means.compose()]);
    const { service, container, peerUrls } = joiner;
    return previewOf({
      effects: [
        `${service} loses what it has and copies the database of the others, who go on; awaited until it is healthy.`,
        'Until then no more members may be lost than now.',
      ],
      literal: [
        `docker stop ${container}`,
        `docker compose ${emptying(joiner).join(' ')}`,
        `POST /v3/cluster/member/remove {"ID":"…"}   # at ${at}: the id of ${service}`,
        `POST /v3/cluster/member/add ${JSON.stringify({ peerURLs: peerUrls })}`,
        `docker compose ${joining(joiner, existing('…')).join(' ')}`,
        `docker rm --force ${onceName(joiner)}   # once it has joined`,
        `docker start ${container}`,
      ],
      choices: [{ id: 'go', label: 'rejoin' }],
    });
  },
  async run(running) {
    const { means, say, seen, signal } = running;
    const before = means.seen() ?? seen;
    const joiner = await joinerOf(running);
    const { service } = joiner;
    const at = answering('etcd', before).find((name) => name !== running.targets[0]?.member) ?? '';
    signal.throwIfAborted(); // last chance to abort: from here on, recovery means finishing
    await instead(joiner, running, async () => {
      await empty(joiner, running);
      await joinOnce(joiner, running, at);
      say(`${service} has joined, and starts as ever`);
    });
    const since = Date.now();
    await untilWell(running, memberTarget('etcd', running.targets[0]?.member ?? service, before), since);
    await untilSettled(running, 'etcd', { before, since });
    return `${service} is a member again`;
  },
};

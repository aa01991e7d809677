import { StackError } from '../../../base/errors.ts';
import type { EtcdPeer } from '../../../base/usage.ts';
import { optionValue } from '../../find/command.ts';
import { configWithoutFiles } from '../../find/config.ts';
import { untilSettled, waitUntilHealthy } from '../../kit/actions/health.ts';
import { memberTarget, respondingMembers } from '../../kit/actions/targets.ts';
import { isDataInside } from '../../kit/data-inside.ts';
import { previewOf, refusedPreview } from '../../kit/preview.ts';
import type { Action, ActionContext, ActionDependencies, ActionRunContext } from '../../kit/types.ts';
import { pollUntil } from '../../kit/until.ts';
import { parseEtcdMemberList } from '../ask/responses.ts';
import { etcdDiscovery } from '../find.ts';
import { callEtcd } from './space.ts';

const callTimeoutMs = 5_000;
/** A joining member copies the whole database (up to 8 GB) before it publishes its name. */
const joinTimeoutMs = 300_000;
/** etcd rejects new members until the existing ones have been connected for 5 s (server.go, HealthInterval). */
const memberAddTimeoutMs = 20_000;

/** The configuration of the member that will rejoin the cluster. */
type JoinConfig = {
  readonly service: string;
  readonly container: string;
  readonly name: string;
  readonly peerUrls: readonly string[];
  /** The directory that holds all of etcd's persistent data. */
  readonly data: string;
  readonly argv: readonly string[];
};

/** Imported lazily, because the action table is loaded before the first frame is rendered. */
const importCompose = () => import('../../kit/actions/by-compose.ts');

/** @throws StackError `precondition` if the configuration cannot be determined or does not allow a rejoin */
async function loadJoinConfig({ targets, means }: Pick<ActionContext, 'targets' | 'means'>): Promise<JoinConfig> {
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
  const { args, env } = configWithoutFiles(details, etcdDiscovery);
  const set = (name: string): string | null => optionValue(args, name) ?? env[envVariableOf(name)] ?? null;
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

const envVariableOf = (flag: string): string => `ETCD_${flag.toUpperCase().replaceAll('-', '_')}`;

const wipeDataArgs = ({ service, data }: JoinConfig): readonly string[] => [
  ...['run', '--rm', '--no-deps', '--entrypoint', 'rm', service],
  ...['-rf', data],
];

/** Deletes the member's data. A missing `rm` (image without a shell) is tolerated: a lost volume leaves nothing to delete. */
async function wipeData(joiner: JoinConfig, { means, say }: ActionRunContext): Promise<void> {
  const { runComposeCommand } = await importCompose();
  try {
    await runComposeCommand(means, wipeDataArgs(joiner), { what: `emptying ${joiner.data}` });
    say(`${joiner.service} stopped, its data thrown away`);
  } catch (error) {
    if (!(error instanceof StackError) || !/executable file not found|no such file or directory/.test(error.message))
      throw error;
    say(`${joiner.service} stopped; its image has no rm, so what lies in ${joiner.data} stays`);
  }
}

const joinContainerName = ({ container }: JoinConfig): string => `${container}-joins`;

/** Compose arguments for a one-off join container. Existing flags are rewritten, as etcd rejects a setting given twice. */
function joinArgs(joiner: JoinConfig, settings: Readonly<Record<string, string>>): readonly string[] {
  let [program = '', ...args] = joiner.argv;
  const env: string[] = [];
  for (const [name, value] of Object.entries(settings)) {
    const flag = new RegExp(`(--?${name}(?:=|\\s+))[^\\s"']+`);
    const at = args.findIndex((arg) => new RegExp(`^--?${name}$`).test(arg));
    if (at !== -1) args = args.with(at + 1, value);
    else if (args.some((arg) => flag.test(arg))) args = args.map((arg) => arg.replace(flag, `$1${value}`));
    else env.push('--env', `${envVariableOf(name)}=${value}`);
  }
  return [
    ...['run', '--rm', '--detach', '--no-deps', '--use-aliases', '--name', joinContainerName(joiner)],
    ...env,
    ...['--entrypoint', program, joiner.service, ...args],
  ];
}

const existingClusterSettings = (members: string) => ({
  'initial-cluster-state': 'existing',
  'initial-cluster': members,
});

const fetchMemberList = async (means: ActionDependencies, at: string): Promise<readonly EtcdPeer[]> =>
  parseEtcdMemberList(await callEtcd(means, at, '/v3/cluster/member/list', {}, callTimeoutMs));

const isSameMember = ({ name, peerUrls }: JoinConfig, peer: EtcdPeer): boolean =>
  peer.name === name || peer.peerUrls.some((url) => peerUrls.includes(url));

/** Removes the member from the cluster and adds it again, which gives it a new id. Returns the new member list. */
async function readdMember(
  joiner: JoinConfig,
  { means, say }: ActionRunContext,
  at: string,
): Promise<readonly EtcdPeer[]> {
  const old = (await fetchMemberList(means, at)).find((peer) => isSameMember(joiner, peer));
  if (old !== undefined) {
    const ID = BigInt(`0x${old.memberId}`).toString();
    await callEtcd(means, at, '/v3/cluster/member/remove', { ID }, callTimeoutMs);
    say(`${joiner.service} taken out of the cluster`);
  }
  const add = () => callEtcd(means, at, '/v3/cluster/member/add', { peerURLs: joiner.peerUrls }, callTimeoutMs);
  const added = await pollUntil(
    () =>
      add().catch((error: unknown) => {
        if (error instanceof StackError && /unhealthy cluster/.test(error.message)) return null;
        throw error;
      }),
    { everyMs: 1_000, deadlineMs: memberAddTimeoutMs, what: 'etcd takes a new member in' },
  );
  say(`${joiner.service} added anew`);
  return parseEtcdMemberList(added);
}

/** Starts the member once with the join settings. Later starts read the membership from the data directory. */
async function joinOnce(joiner: JoinConfig, running: ActionRunContext, at: string): Promise<void> {
  const { means } = running;
  const [{ runComposeCommand }, roster] = await Promise.all([importCompose(), readdMember(joiner, running, at)]);
  const members = roster.flatMap((peer) => peer.peerUrls.map((url) => `${peer.name || joiner.name}=${url}`));
  await runComposeCommand(means, joinArgs(joiner, existingClusterSettings(members.join())), {
    what: `starting ${joiner.service} once`,
  });
  const joined = async () =>
    (await fetchMemberList(means, at)).some((peer) => isSameMember(joiner, peer) && peer.name !== '') ? true : null;
  await pollUntil(joined, { everyMs: 300, deadlineMs: joinTimeoutMs, what: `${joiner.service} has joined` });
}

/** Runs `work` with the member's container stopped, and always restarts it. The undo is journaled in case we are killed. */
async function withContainerStopped(
  joiner: JoinConfig,
  { means }: ActionRunContext,
  work: () => Promise<void>,
): Promise<void> {
  const { service, container } = joiner;
  const once = joinContainerName(joiner);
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
    const isUnhealthy = seen.report.verdict.reasons.some(({ system, member }) => system === 'etcd' && member === name);
    return isUnhealthy ? null : 'nothing is wrong with it';
  },
  async preview(given) {
    const { seen, means } = given;
    const at = respondingMembers('etcd', seen).find((name) => name !== given.targets[0]?.member);
    if (at === undefined) return refusedPreview('no other member answers');
    const [joiner] = await Promise.all([loadJoinConfig(given), means.compose()]);
    const { service, container, peerUrls } = joiner;
    return previewOf({
      effects: [
        `${service} loses what it has and copies the database of the others, who go on; awaited until it is healthy.`,
        'Until then no more members may be lost than now.',
      ],
      literal: [
        `docker stop ${container}`,
        `docker compose ${wipeDataArgs(joiner).join(' ')}`,
        `POST /v3/cluster/member/remove {"ID":"…"}   # at ${at}: the id of ${service}`,
        `POST /v3/cluster/member/add ${JSON.stringify({ peerURLs: peerUrls })}`,
        `docker compose ${joinArgs(joiner, existingClusterSettings('…')).join(' ')}`,
        `docker rm --force ${joinContainerName(joiner)}   # once it has joined`,
        `docker start ${container}`,
      ],
      choices: [{ id: 'go', label: 'rejoin' }],
    });
  },
  async run(running) {
    const { means, say, seen, signal } = running;
    const before = means.seen() ?? seen;
    const joiner = await loadJoinConfig(running);
    const { service } = joiner;
    const at = respondingMembers('etcd', before).find((name) => name !== running.targets[0]?.member) ?? '';
    signal.throwIfAborted(); // last chance to abort: from here on, recovery means finishing
    await withContainerStopped(joiner, running, async () => {
      await wipeData(joiner, running);
      await joinOnce(joiner, running, at);
      say(`${service} has joined, and starts as ever`);
    });
    const since = Date.now();
    await waitUntilHealthy(running, memberTarget('etcd', running.targets[0]?.member ?? service, before), since);
    await untilSettled(running, 'etcd', { before, since });
    return `${service} is a member again`;
  },
};

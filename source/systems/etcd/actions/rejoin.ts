import { posix } from 'node:path';
import { StackError } from '../../../base/errors.ts';
import { joinShellWords, shell } from '../../../base/quoting.ts';
import { pollUntil, pollUntilTrue } from '../../../base/wait.ts';
import { problemsOf } from '../../../model/finding.ts';
import type { StackState } from '../../../model/view.ts';
import { requireCapability } from '../../../platform/platform.ts';
import { findStorageArea } from '../../../platform/storage.ts';
import { createActionPreview, refusedPreview } from '../../contract/actions/preview.ts';
import { createSystemGoal, createTargetGoal, waitUntilReady } from '../../contract/actions/ready.ts';
import { createMemberTarget, describeWipe, respondingMemberNames } from '../../contract/actions/targets.ts';
import type { Action, ActionContext, ActionDependencies, ActionRunContext } from '../../contract/actions/types.ts';
import { configWithoutFiles } from '../../find/config.ts';
import { etcdDataDirectories, etcdDiscovery, etcdSetting } from '../discovery.ts';
import { parseEtcdMemberList } from '../probes/responses.ts';
import type { EtcdPeer } from '../types.ts';
import { callEtcdMember } from './space.ts';

// A rejoin stops the member, deletes its data, and has another member (`viaMember`) remove it from the cluster and add
// it again. Its first start then needs settings that its container lacks, so a temporary container of the same service
// joins in its place and fills the volume. Finally, the original container starts on that data.

const callTimeoutMs = 5_000;
/** A joining member copies the whole database (up to 8 GB) before it publishes its name. */
const joinTimeoutMs = 300_000;
/** etcd rejects new members until the existing ones have been connected for 5 s (server.go, HealthInterval). */
const memberAddTimeoutMs = 20_000;
const noOtherMemberText = 'no other etcd member is responding';

type JoinConfig = {
  readonly service: string;
  readonly container: string;
  readonly name: string;
  readonly peerUrls: readonly string[];
  /** The directories that hold all of etcd's persistent data. */
  readonly directories: readonly string[];
  readonly argv: readonly string[];
};

/** Imported lazily, because the action table is loaded before the first frame is rendered. */
const importCompose = () => import('../../contract/actions/compose-commands.ts');

/** @throws StackError `precondition` if the configuration cannot be determined or does not allow a rejoin */
async function loadJoinConfig({ targets, dependencies }: ActionContext): Promise<JoinConfig> {
  const [target] = targets;
  const containers = await dependencies.containers();
  const details = containers.find(({ container }) => container.name === target?.container);
  const service = details?.container.service ?? null;
  if (details === undefined || service === null)
    throw new StackError('precondition.not-compose', 'the container was not created by Docker Compose');

  const { args, env } = configWithoutFiles(details, etcdDiscovery);
  const setting = (name: string): string | null => etcdSetting({ args, env, file: null }, name);
  if (setting('data-dir') === null) throw missingFlagError('--data-dir');
  const urls = setting('initial-advertise-peer-urls');
  if (urls === null) throw missingFlagError('--initial-advertise-peer-urls');

  const directories = etcdDataDirectories({ args, env, file: null }).map((path) =>
    posix.resolve(details.workingDirectory ?? '/', path),
  );
  // The temporary container fills these directories, so they must be the same ones in every container of the service.
  const { areas = [] } = (await dependencies.platform.storage?.(details)) ?? {};
  if (directories.some((path) => findStorageArea(areas, path)?.lostOn.includes('remove')))
    throw new StackError('precondition.no-volume', `${service} has no named volume to keep its new data in`);

  return {
    service,
    container: details.container.name,
    name: setting('name') ?? 'default',
    peerUrls: urls.split(','),
    directories,
    argv: details.argv,
  };
}

const missingFlagError = (flag: string): StackError =>
  new StackError('precondition.setting-unknown', `${flag} is not set in the container's command or environment`);

const envVariableOf = (flag: string): string => `ETCD_${flag.toUpperCase().replaceAll('-', '_')}`;

/** A member that is added again cannot start on its old data, so a failure here must end the action. */
async function wipeData({ service, container, directories }: JoinConfig, { dependencies, log }: ActionRunContext) {
  const control = requireCapability(dependencies.platform, 'control');
  for (const directory of directories) await control.emptyFolder(container, directory);
  log(`${service} stopped and its data deleted`);
}

const joinContainerName = ({ container }: JoinConfig): string => `${container}-joins`;

/** Builds the Compose arguments of the temporary container. It replaces existing flags, because etcd rejects duplicates. */
function joinArgs(config: JoinConfig, settings: Readonly<Record<string, string>>): readonly string[] {
  let [program = '', ...args] = config.argv;
  const env: string[] = [];
  for (const [name, value] of Object.entries(settings)) {
    const flagIndex = args.findIndex((arg) => arg === `--${name}` || arg === `-${name}`);
    // Matches `--name=value`, and `--name value` inside a shell script.
    const inlineFlag = new RegExp(`(--?${name}(?:=|\\s+))[^\\s"']+`);
    if (flagIndex !== -1) {
      args = args.with(flagIndex + 1, value);
    } else if (args.some((arg) => inlineFlag.test(arg))) {
      args = args.map((arg) => arg.replace(inlineFlag, `$1${value}`));
    } else {
      env.push('--env', `${envVariableOf(name)}=${value}`);
    }
  }

  const runArgs = ['run', '--rm', '--detach', '--no-deps', '--use-aliases', '--name', joinContainerName(config)];
  return [...runArgs, ...env, '--entrypoint', program, config.service, ...args];
}

const existingClusterSettings = (members: string) => ({
  'initial-cluster-state': 'existing',
  'initial-cluster': members,
});

const fetchMemberList = async (dependencies: ActionDependencies, viaMember: string): Promise<readonly EtcdPeer[]> =>
  parseEtcdMemberList(await callEtcdMember(dependencies, viaMember, '/v3/cluster/member/list', {}, callTimeoutMs));

const isSameMember = ({ name, peerUrls }: JoinConfig, peer: EtcdPeer): boolean =>
  peer.name === name || peer.peerUrls.some((url) => peerUrls.includes(url));

/** Removes the member from the cluster and adds it again, which gives it a new id. Returns the new member list. */
async function readdMember(config: JoinConfig, { dependencies, log }: ActionRunContext, viaMember: string) {
  const peers = await fetchMemberList(dependencies, viaMember);
  const old = peers.find((peer) => isSameMember(config, peer));
  if (old !== undefined) {
    // We keep member ids in hexadecimal, and the API expects them in decimal.
    const ID = BigInt(`0x${old.memberId}`).toString();
    await callEtcdMember(dependencies, viaMember, '/v3/cluster/member/remove', { ID }, callTimeoutMs);
    log(`${config.service} removed from the cluster`);
  }

  const add = () =>
    callEtcdMember(dependencies, viaMember, '/v3/cluster/member/add', { peerURLs: config.peerUrls }, callTimeoutMs);

  const retryIfUnhealthy = (error: unknown): null => {
    if (error instanceof StackError && /unhealthy cluster/.test(error.message)) return null;
    throw error;
  };

  const polling = { intervalMs: 1_000, timeoutMs: memberAddTimeoutMs, what: 'etcd accepts the new member' };
  const added = await pollUntil(() => add().catch(retryIfUnhealthy), polling);
  log(`${config.service} added as a new member`);
  return parseEtcdMemberList(added);
}

/** Starts the member once with the join settings. Later starts read the membership from the data directory. */
async function joinOnce(config: JoinConfig, context: ActionRunContext, viaMember: string): Promise<void> {
  const { dependencies } = context;
  const [{ runComposeCommand }, peers] = await Promise.all([importCompose(), readdMember(config, context, viaMember)]);
  // This builds the value of --initial-cluster. The entry without a name is the member that was just added.
  const members = peers.flatMap((peer) => peer.peerUrls.map((url) => `${peer.name || config.name}=${url}`));
  const what = `starting ${config.service} in a temporary container`;
  const args = joinArgs(config, existingClusterSettings(members.join()));
  await runComposeCommand(dependencies, args, { what });

  // A member has no name in the list until it has started.
  const hasJoined = async (): Promise<boolean> => {
    const currentPeers = await fetchMemberList(dependencies, viaMember);
    return currentPeers.some((peer) => isSameMember(config, peer) && peer.name !== '');
  };
  await pollUntilTrue(hasJoined, { intervalMs: 300, timeoutMs: joinTimeoutMs, what: `${config.service} has joined` });
}

/** Stops the member's container, runs `work` and always restarts it. The restart is journaled in case paws-top is killed. */
async function withContainerStopped(config: JoinConfig, { dependencies }: ActionRunContext, work: () => Promise<void>) {
  const { service, container } = config;
  const temporary = joinContainerName(config);
  const release = await dependencies.journalUndo(`${service} rejoins its cluster`, [
    { op: 'end', container: temporary, name: temporary },
    { op: 'start', container, name: service },
  ]);

  try {
    await requireCapability(dependencies.platform, 'control').stop(container);
    await work();
  } finally {
    // If the container does not start, the journal keeps its entry, so that `paws-top heal` can try again.
    let keepEntry = true;
    try {
      await dependencies.cli(['rm', '--force', temporary]); // safe: every acknowledged write is already on disk
      await requireCapability(dependencies.platform, 'control').start(container);
      const containers = (await dependencies.containers()).map((details) => details.container);
      keepEntry = containers.some(({ name, state }) => name === container && state === 'exited');
    } finally {
      await release({ keepEntry });
    }
  }
}

/** Prefers the leader, because any other member may belong to a separate cluster. */
function findViaMember(state: StackState, { targets }: ActionContext): string | undefined {
  const others = respondingMemberNames('etcd', state).filter((name) => name !== targets[0]?.member);
  return others.find((name) => name === state.report.etcd?.leader) ?? others[0];
}

export const etcdRejoinAction: Action = {
  id: 'etcd.rejoin',
  needs: 'lifecycle',
  label: 'Rejoin cluster',
  description:
    'Removes this member from the cluster, deletes its data and adds it again, so that it copies the data from the others.',
  scope: 'member',
  system: 'etcd',
  danger: 'destroys',
  acceptsMultiple: false,
  prompt: null,
  unavailable(target, state) {
    const name = target.member ?? target.name;
    const { leader = null, quorum = { healthy: 0, needed: 1 } } = state.report.etcd ?? {};
    if (leader === null || quorum.healthy < quorum.needed) return 'etcd cannot add a member without a quorum';
    if (leader === name) return 'this member is the leader: use "Move leader" first';

    const isUnhealthy = problemsOf(state.report.verdict).some(
      ({ system, member }) => system === 'etcd' && member === name,
    );
    return isUnhealthy ? null : 'this member is healthy';
  },
  changes: async ({ targets }) => [describeWipe(targets)],
  async preview(context) {
    const { stackState, dependencies } = context;
    const viaMember = findViaMember(stackState, context);
    if (viaMember === undefined) return refusedPreview(noOtherMemberText);

    // Compose is looked up only so that the preview fails if the project's files or the program are missing.
    const [config] = await Promise.all([
      loadJoinConfig(context),
      dependencies.compose(),
      dependencies.engine.compose(),
    ]);
    const { service, container, peerUrls } = config;
    return createActionPreview({
      effects: [
        `${service} loses its data and copies the database from the other members, which keep running.`,
        'The action waits until the member is healthy. Until then, the fault tolerance of etcd remains reduced.',
      ],
      commands: [
        shell`docker stop ${container}`,
        ...config.directories.map((path) => `PUT /containers/${container}/archive   # empties ${path}`),
        `POST /v3/cluster/member/remove {"ID":"…"}   # on ${viaMember}, with the ID of ${service}`,
        `POST /v3/cluster/member/add ${JSON.stringify({ peerURLs: peerUrls })}`,
        joinShellWords(['docker', 'compose', ...joinArgs(config, existingClusterSettings('…'))]),
        shell`docker rm --force ${joinContainerName(config)}   # once it has joined`,
        shell`docker start ${container}`,
      ],
      choices: [{ id: 'go', label: 'rejoin' }],
    });
  },
  async run(context) {
    const { dependencies, log, stackState, signal } = context;
    const before = dependencies.stackState() ?? stackState;
    const config = await loadJoinConfig(context);
    const { service } = config;
    const viaMember = findViaMember(before, context);
    if (viaMember === undefined) throw new StackError('unreachable.no-member', noOtherMemberText);
    signal.throwIfAborted(); // last chance to abort: once started, the remaining steps must all complete
    await withContainerStopped(config, context, async () => {
      await wipeData(config, context);
      await joinOnce(config, context, viaMember);
      log(`${service} has joined and is starting with its normal configuration`);
    });

    const since = Date.now();
    const target = createMemberTarget('etcd', context.targets[0]?.member ?? service, before);
    await waitUntilReady(context, createTargetGoal(target), { since, before: context.stackState });
    await waitUntilReady(context, createSystemGoal('etcd'), { since, before });
    return `${service} is a member again`;
  },
};

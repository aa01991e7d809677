/**
 * The steps that undo a platform's faults. They are stored in users' journals, so no name or field may change. Each is
 * idempotent, and safe to run even if its fault was never injected.
 */
import { listOf, objectWith, type Validator, validate } from '../../base/validators.ts';

/** A container's attachment to one network, with the settings needed to restore it. */
export type NetworkAttachment = {
  readonly network: string;
  /** Static addresses; null if assigned by the engine. */
  readonly ipv4: string | null;
  readonly ipv6: string | null;
  /** Excludes the container's short ID, which the engine adds automatically. */
  readonly aliases: readonly string[];
  readonly links: readonly string[];
};

/** `container` identifies the container to the platform, and `name` is what messages call it. */
type OnContainer = { readonly container: string; readonly name: string };

/** `start` starts a container; `end` kills a temporary one, which the engine then removes. */
export type ContainerUndo = OnContainer & { readonly op: 'start' | 'end' };

export type EngineUndo =
  | ContainerUndo
  /** `clear-network` removes our firewall chains and qdiscs from the container's network namespace. */
  | (OnContainer & { readonly op: 'unpause' | 'clear-network' })
  | (OnContainer & { readonly op: 'connect'; readonly networks: readonly NetworkAttachment[] })
  /** Removes our firewall chain from the host of the engine with this address. */
  | { readonly op: 'clear-host'; readonly engine: string; readonly name: string };

/** Removes a relay (a proxy) from a client. `attachment` is the relay's ID; `startedAt` is the client's start, in epoch ms. */
export type DetachUndo = OnContainer & {
  readonly op: 'detach';
  readonly attachment: string;
  readonly startedAt: number;
  readonly application?: SupervisedApplication;
};

/** What ran in a client before a relay was attached, if its main process had children, as under nodemon. */
export type SupervisedApplication = {
  readonly processCount: number;
  readonly ports: readonly number[];
  /** paws-top itself restarts the container, so this also describes its later runs. */
  readonly coversRestarts: boolean;
};

// The steps for Kubernetes. A `helper` is a pod that paws-top has created.

/**
 * Resumes or kills stopped processes. `helper` is the pod that reaches them, or '' if their own container does, and
 * `image` is the helper's. `runtimeId` is the container's ID in its runtime, which changes when it restarts.
 */
export type SignalUndo = Readonly<
  Record<'pod' | 'container' | 'name' | 'runtimeId' | 'signal' | 'helper' | 'image' | 'imagePullPolicy', string>
> & { readonly action: 'signal' };
/** `container` is the ephemeral container that holds the rules. */
export type PartitionUndo = Readonly<Record<'pod' | 'uid' | 'container' | 'name', string>> & {
  readonly action: 'partition';
};
export type DrainUndo = Readonly<Record<'helper' | 'node', string>> & {
  readonly action: 'drain';
  /** The ReplicaSets of the drained pods that store no data. */
  readonly replicaSets?: readonly string[];
};
/** `done` is the message to report once the helper has been removed. */
type HelperUndo = { readonly action: 'remove-helper'; readonly helper: string; readonly done: string };
export type PodUndo = SignalUndo | PartitionUndo | DrainUndo | HelperUndo;

export type MemberPort = { readonly host: string; readonly port: number };
/** What shows that a command's fault is in place: none of these ports answers, or this command exits with 0. */
export type FaultSign = { readonly ports: readonly MemberPort[] } | { readonly check: readonly string[] };
/** Runs exactly the command that the plan showed, whatever its file says by then. */
export type CommandUndo = {
  readonly op: 'command';
  readonly name: string;
  readonly argv: readonly string[];
  readonly folder: string;
  readonly timeoutMs: number;
  readonly sign: FaultSign;
};

export type PlatformUndo =
  | EngineUndo
  | DetachUndo
  | CommandUndo
  | { readonly op: 'orchestrator'; readonly name: string; readonly data: PodUndo };

/** Ends the console whose supervising shell has this token. With `mayFinish`, it only checks whether the console still runs. */
export type ConsoleUndo = OnContainer & {
  readonly op: 'end-console';
  readonly token: string;
  readonly shell: readonly string[];
  /** The supervising shell is a subreaper (prctl(2)), so it inherits the console's orphaned processes. */
  readonly adoptsOrphans: boolean;
  readonly mayFinish: boolean;
};

/** The steps that remove consoles, one-off containers and heartbeat writes, none of which may outlive paws-top. */
export type CleanupUndo =
  | ConsoleUndo
  | (OnContainer & { readonly op: 'remove-container' })
  /** `writer` identifies the paws-top process whose heartbeat is removed. */
  | { readonly op: 'remove-heartbeat'; readonly name: string; readonly writer: string };

/** `start` runs the step now, in another process. */
export type Cleanup = { start(): void; cancel(): Promise<void> };
/** Ensures that a step runs when this process ends, however it ends. Call it before there is anything to clean up. */
export type RegisterCleanup = (undo: CleanupUndo) => Promise<Cleanup>;

const { text, textOrNull, string, number } = validate;
const onContainer = { container: text, name: text };
const network = objectWith({
  network: text,
  ipv4: textOrNull,
  ipv6: textOrNull,
  aliases: listOf(text),
  links: listOf(text),
});
const withStrings = (...names: readonly string[]): Validator =>
  objectWith(Object.fromEntries(names.map((name) => [name, string])));

const podUndoValidators: Readonly<Record<PodUndo['action'], Validator>> = {
  signal: withStrings('pod', 'container', 'name', 'runtimeId', 'signal', 'helper', 'image', 'imagePullPolicy'),
  partition: withStrings('pod', 'uid', 'container', 'name'),
  drain: objectWith({
    helper: string,
    node: string,
    replicaSets: (value) => value === undefined || listOf(text)(value),
  }),
  'remove-helper': withStrings('helper', 'done'),
};

/** An unknown action passes, so that `heal` can say that it needs a newer paws-top. */
function isPodUndo(value: unknown): boolean {
  if (!objectWith({ action: text })(value)) return false;
  const { action } = value as PodUndo;
  return !Object.hasOwn(podUndoValidators, action) || podUndoValidators[action](value);
}

const isArgv: Validator = (value) => listOf(string)(value) && text((value as readonly string[])[0]);

const isBoolean: Validator = (value) => typeof value === 'boolean';

const isSupervisedApplication = objectWith({
  processCount: number,
  ports: listOf(number),
  coversRestarts: isBoolean,
});

const isPortsSign = objectWith({ ports: listOf(objectWith({ host: text, port: number })) });
const isCheckSign = objectWith({ check: isArgv });
const isFaultSign: Validator = (value) => isPortsSign(value) || isCheckSign(value);

export const platformUndoValidators: Readonly<Record<(PlatformUndo | CleanupUndo)['op'], Validator>> = {
  start: objectWith(onContainer),
  end: objectWith(onContainer),
  unpause: objectWith(onContainer),
  'clear-network': objectWith(onContainer),
  detach: objectWith({
    ...onContainer,
    attachment: text,
    startedAt: number,
    application: (value) => value === undefined || isSupervisedApplication(value),
  }),
  'clear-host': objectWith({ engine: text, name: text }),
  connect: objectWith({ ...onContainer, networks: listOf(network) }),
  command: objectWith({ name: text, argv: isArgv, folder: text, timeoutMs: number, sign: isFaultSign }),
  orchestrator: objectWith({ name: text, data: isPodUndo }),
  'end-console': objectWith({
    ...onContainer,
    token: text,
    shell: isArgv,
    adoptsOrphans: isBoolean,
    mayFinish: isBoolean,
  }),
  'remove-container': objectWith(onContainer),
  'remove-heartbeat': objectWith({ name: text, writer: text }),
};

import type { RunSubprocess } from '../../../base/process/run.ts';
import type { SystemName } from '../../../base/topology.ts';
import type { MemberAccess } from '../../../model/access.ts';
import type { Danger, StackChange } from '../../../model/guard.ts';
import type { StackState } from '../../../model/view.ts';
import type { ComposeProject } from '../../../platform/compose/compose.ts';
import type { ProjectEngine } from '../../../platform/compose/project/config.ts';
import type { FileChoice } from '../../../platform/compose/project/definitions.ts';
import type { ContainerDetails } from '../../../platform/container.ts';
import type { CommandUndo, EngineUndo } from '../../../platform/faults/undo-steps.ts';
import type { Platform, UserCapability } from '../../../platform/platform.ts';

/** The target of an action: a container, a member and its container, a cluster (no container), or the whole stack. */
export type ActionTarget = {
  /** The display name of the service, container, member, system or stack. */
  readonly name: string;
  readonly system: SystemName | null;
  /** The member's name within its system; null if the target is not a member. */
  readonly member: string | null;
  /** '' for a member that is known only by its address; null for a cluster or the stack. */
  readonly container: string | null;
};

/**
 * `safe`: clients notice nothing. `disrupts`: a member or writes stop for a while. `destroys`: data, a container or
 * something else is lost for good, so the user must confirm by typing the target's name.
 */
export type DangerLevel = 'safe' | 'disrupts' | 'destroys';

/** Determines on which rows the menu offers an action, and under which heading. */
export type ActionScope = 'container' | 'member' | 'cluster' | 'stack' | 'profile';

/** A prompt for input that the action needs before it can be previewed. */
export type ActionPrompt = {
  /** The prompt's label, such as `Setting and value` or `File`. */
  readonly label: string;
  /** Example input. */
  readonly hint: string;
  readonly initial: string;
  /** Returns a text to begin with instead of `initial`, at the moment when the prompt opens. */
  readonly suggest?: (stack: string) => string;
};

/** An option in the confirmation dialog. Enter selects the first one. Only the action interprets the id. */
export type ActionChoice = {
  readonly id: string;
  readonly label: string;
  /** The user must type the target's name, whatever the action's danger level. */
  readonly isDestructive?: true;
  /** The user must type this instead, such as the name of a remote engine. */
  readonly confirmation?: string;
  /** The choice runs nothing, but opens the action's dialog again with this input. */
  readonly input?: string;
  /** The choice runs nothing, but asks for the input with which the action's dialog opens again. */
  readonly prompt?: ActionPrompt;
  /** The commands that this choice sends, without secrets. Set if they are only some of the preview's commands. */
  readonly commands?: readonly string[];
};

export type DiffLine = { readonly sign: '+' | '-' | ' '; readonly text: string };

/** A project's planned changes, by service. On the screen, the table replaces the effects listed in `sentences`. */
export type PlanTable = {
  readonly rows: readonly Readonly<Record<'service' | 'action' | 'reason', string>>[];
  readonly sentences: readonly string[];
};

/** What an action would do in the current state. Two previews are equivalent if they have the same `identity`. */
export type ActionPreview = {
  /** Stands for a plan's steps and their losses. Without it, all fields but the `measurements` are compared. */
  readonly identity?: string;
  /** Sentences that describe what is affected, what stops, and for how long. */
  readonly effects: readonly string[];
  /** Those of the `effects` that say what is lost or at risk. */
  readonly losses?: readonly string[];
  /** Sentences with figures that change by themselves, such as a number of sessions. No other field may have one. */
  readonly measurements?: readonly string[];
  /** The `effects` only explain a question, whose answer leads to the plan. */
  readonly isQuestion?: boolean;
  /** Why the plan cannot run as it is. Unlike a refusal, this leaves `choices` that may remove the cause. */
  readonly obstacle?: string | undefined;
  readonly table?: PlanTable;
  /** The exact requests and commands that will be sent, without secrets. */
  readonly commands: readonly string[];
  /** A redacted `commands` for the timeline and recordings. Omitted if `commands` has no user input that may be secret. */
  readonly redactedCommands?: readonly string[];
  /** The change to a setting; empty if the action changes no setting. */
  readonly diff: readonly DiffLine[];
  /** The dialog's options; never empty. */
  readonly choices: readonly ActionChoice[];
  /** A sentence that explains why the action cannot run; null if it can. */
  readonly refused: string | null;
};

/** The input for previewing an action. */
export type ActionContext = {
  /** Never empty. Holds several targets only if the action sets `acceptsMultiple`. */
  readonly targets: readonly ActionTarget[];
  /** The user's answer to the action's `prompt`; '' if it has none. */
  readonly input: string;
  readonly stackState: StackState;
  readonly dependencies: ActionDependencies;
};

export type ActionRunContext = ActionContext & {
  readonly choice: string;
  /** Whether the user has accepted a danger. By default, none is. */
  readonly isAccepted?: ((danger: Danger) => boolean) | undefined;
  /** Reports that a step has started or finished, such as `patroni2 restarted`. */
  readonly log: (text: string) => void;
  /** Shows a line of a program's output, such as a build's. Only the last few stay, and none reaches the timeline. */
  readonly showOutput?: (line: string) => void;
  /** Fires when the user cancels. The action must stop at the next safe point and report what it did not finish. */
  readonly signal: AbortSignal;
};

/** Defines an operation that changes the stack. Menus, dialogs, keys, CLI commands and the timeline share the definition. */
export type Action = {
  /** A unique dotted id, such as `container.restart`, `patroni.reinitialise` or `profile.minimal`. */
  readonly id: string;
  /** The menu label, in two or three words. `description` is one sentence. */
  readonly label: string;
  readonly description: string;
  readonly scope: ActionScope;
  /** For member and cluster actions, the system they apply to; null means every system. */
  readonly system: SystemName | null;
  readonly danger: DangerLevel;
  /** Whether the action accepts several selected targets at once. */
  readonly acceptsMultiple: boolean;
  readonly prompt: ActionPrompt | null;
  /** The action is not offered on a platform without this capability. */
  readonly needs?: UserCapability;
  /** It replaces its system's data, so a snapshot of that is saved first. */
  readonly overwritesData?: boolean;
  /** It treats all clusters alike, so none needs to be selected. */
  readonly ignoresClusters?: true;
  /** For a profile action, the services of the profile. */
  readonly services?: readonly string[];
  /** Returns why the action is unavailable, or null if it is available. Must be cheap and pure. */
  unavailable(target: ActionTarget, state: StackState): string | null;
  /** What a choice does to containers and their data, step by step, for the guard. Omit it if the action touches neither, or runs a plan. */
  changes?(context: ActionContext, choice: string): Promise<readonly StackChange[]>;
  /** Works out what the action would do, without changing anything. @throws StackError */
  preview(context: ActionContext): Promise<ActionPreview>;
  /** Runs the action and waits for each step to take effect. Resolves with a one-sentence result. @throws StackError */
  run(context: ActionRunContext): Promise<string>;
};

/** A step, stored in the fault journal, that undoes what an interrupted action left behind. */
export type ActionUndo = RedisSwitchoverUndo | PatroniConfigUndo | SystemUndo;
/** Puts the earlier data back if the restore of the snapshot `name` has not finished. One of `images` does the copying. */
export type RestoreUndo = { readonly op: 'revert-restore'; readonly name: string; readonly images: readonly string[] };
/** An undo step that the journal stores without interpreting it: `System.undo[action]` of that system runs it. */
export type SystemUndo = {
  readonly op: 'system';
  readonly system: SystemName;
  readonly action: string;
  /** Names the change in messages, such as `pause of pgbouncer`. */
  readonly name: string;
  /** Stored on disk, so it must not contain secrets. */
  readonly data: Readonly<Record<string, string | number | boolean | null>>;
};

/** The services that actions use to read and change the stack. Connections are opened on first use. */
export type ActionDependencies = {
  readonly platform: Platform;
  readonly env: NodeJS.ProcessEnv;
  /** Name of the selected Compose project or stack. */
  readonly project: string;
  /** Returns the members and how to connect to them. Each call runs discovery again. */
  readonly access: () => Promise<readonly MemberAccess[]>;
  /** Lists the project's containers, including stopped ones. */
  readonly containers: () => Promise<readonly ContainerDetails[]>;
  readonly stackState: () => StackState | null;
  /** Polls every member now. Resolves when `stackState` has each member's response or timeout. */
  readonly refresh: () => Promise<void>;
  /** Adds the evidence of an inspection to the state. */
  readonly inspect?: () => Promise<void>;
  /** Resolves with the first state that meets the condition. @throws StackError `timeout`, whose message includes `what` */
  readonly waitUntil: (
    condition: (state: StackState) => boolean,
    waitOptions: { readonly timeoutMs: number; readonly what: string; readonly signal?: AbortSignal },
  ) => Promise<StackState>;
  readonly engine: ProjectEngine;
  /** Finds the Compose project, whether or not it runs. @throws StackError `precondition` if there is no file */
  readonly compose: () => Promise<ComposeDependencies>;
  /** Like `compose`, for a caller that needs only the files. It inspects no container. */
  readonly composeProject: () => Promise<ComposeProject>;
  /**
   * Refuses a change with `--read-only`, or if this folder does not select the project, as when another checkout has
   * started it. @throws StackError
   */
  readonly assertMayChange: () => Promise<void>;
  /** Makes the screen show the project of this file, as `--compose-file` would. Absent if that flag was given. */
  readonly selectComposeFile?: ((path: string) => Promise<void>) | undefined;
  /** Runs `docker` or `podman` against the selected engine. */
  readonly cli: RunSubprocess;
  /** Describes each journal entry in one sentence: changes in progress, and changes that were never undone. */
  readonly pendingChanges: () => Promise<readonly string[]>;
  /**
   * Undoes earlier changes that could not be undone at the time because a member did not answer. Call it before making
   * a temporary change, or a leftover value would be saved as the original. @throws StackError if the undo still fails.
   * A failed `SystemUndo` only stays in the journal, because it cannot leave such a value behind. With `waits`, it waits
   * for another process that is undoing them.
   */
  readonly undoLeftovers: (options?: { readonly waits: boolean }) => Promise<void>;
  /**
   * Writes the undo steps for a temporary change to the journal, so that the next start of paws-top runs them if this
   * process dies. Resolves with a function that removes the entry. If the change could not be undone, pass
   * `keepEntry: true` to that function, so that `undoLeftovers` retries it.
   */
  readonly journalUndo: (
    description: string,
    undo: readonly (ActionUndo | RestoreUndo | EngineUndo | CommandUndo)[],
    /** `maxMs`: after this time the change is undone even if this process is still running. Default: one hour. */
    options?: { readonly maxMs?: number },
  ) => Promise<(options?: { readonly keepEntry: boolean }) => Promise<void>>;
};

export type ComposeDependencies = {
  readonly project: ComposeProject;
  /** All containers of the engine when the project was looked up. */
  readonly containers: readonly ContainerDetails[];
  readonly files: FileChoice;
};

/** All that a failed program printed. `start` is the index of the line at which to open it. */
export type WholeOutput = {
  readonly lines: readonly string[];
  readonly start: number;
  /** The index of the line to stress; -1 if no line looks like an error. */
  readonly firstError: number;
};

/** A running or finished action. */
export type ActionProgress = {
  readonly action: Pick<Action, 'id' | 'label' | 'danger'>;
  readonly targets: readonly ActionTarget[];
  readonly commands: readonly string[];
  readonly startedAt: number;
  readonly steps: readonly { readonly at: number; readonly text: string }[];
  /** The last lines of the current step's program, or of the one that failed. */
  readonly output?: readonly string[];
  readonly whole?: WholeOutput | undefined;
  readonly stage: 'running' | 'stopping' | 'done' | 'failed';
  /** The end time in epoch ms; null while the action is running. */
  readonly endedAt: number | null;
  /** The result message, or the reason for the failure. */
  readonly result: string | null;
  /** The new preview. Set if the action did not start because its preview changed after the user confirmed it. */
  readonly changedPreview?: ActionPreview;
};

/** Lets the UI preview and run actions. Only one action runs at a time. */
export type ActionController = {
  /** Returns all actions. Those for Compose profiles are included once `refresh` has read the compose file. */
  list(): readonly Action[];
  refresh(): Promise<void>;
  /** @throws StackError */
  preview(action: Action, targets: readonly ActionTarget[], input: string, state: StackState): Promise<ActionPreview>;
  readonly progress: { get(): ActionProgress | null; subscribe(listener: () => void): () => void };
  /** @throws StackError if an action is already running */
  start(
    action: Action,
    options: {
      readonly targets: readonly ActionTarget[];
      readonly input: string;
      readonly choice: string;
      readonly preview: ActionPreview;
    },
  ): void;
  /** Asks the running action to stop at the next safe point, and resolves when it has ended. */
  stop(): Promise<void>;
  /** Clears the progress of a finished action. */
  dismiss(): void;
};

/** A journal undo step that resets `synchronous_node_count` after a profile change has raised it temporarily. */
export type PatroniConfigUndo = {
  readonly op: 'patroni-settle';
  readonly name: string;
  /** The previous value, as a body for PATCH /config; null if it was not set. */
  readonly patch: { readonly synchronous_node_count: number | null };
};

/** The journal's undo entry for the temporary changes made by a planned switchover. */
export type RedisSwitchoverUndo = {
  readonly op: 'redis-settle';
  readonly name: string;
  readonly priorities: readonly { readonly member: string; readonly priority: number }[];
};

/** The contract for working on an engine's volumes and host folders, whether or not a container uses them. */

/** What is needed to create a volume again as it was. */
export type VolumeDefinition = {
  readonly name: string;
  /** The Compose project that has created it. */
  readonly project?: string | undefined;
  /** Its name in that project's files. */
  readonly declaredName?: string | undefined;
  readonly driver: string;
  readonly options: Readonly<Record<string, string>>;
  readonly labels: Readonly<Record<string, string>>;
};

/** A missing volume or folder is created. */
export type ShellMount = { readonly target: string } & (
  | { readonly volume: VolumeDefinition }
  | { readonly folder: string }
);

/** `output` has one character for each byte, because a file's name need not be valid UTF-8. */
export type ScriptResult = { readonly exitCode: number; readonly output: string; readonly errors: string };

/** A root shell in a temporary container without a network. It ends with this process, once its script has finished. */
export type VolumeShell = {
  /** Runs one script at a time, in a subshell. Like `output`, the script has one character for each byte. */
  run(script: string): Promise<ScriptResult>;
  /** Copies a file or folder of another container, which may be stopped, into one of the shell's. False if it is missing. */
  fetch(from: ContainerPath, folder: string): Promise<boolean>;
  /** Copies a file or folder of the shell into a folder of another container. */
  send(path: string, to: ContainerPath): Promise<void>;
  close(): Promise<void>;
};

export type ContainerPath = { readonly container: string; readonly path: string };

export type ShellOptions = {
  /** The container's name. A container that has it already is removed, so only one such shell works at a time. */
  readonly name: string;
  readonly image: string;
  readonly mounts: readonly ShellMount[];
  /** Runs when the shell ends, unless it is killed. */
  readonly cleanup: string;
  /** Aborting stops the script, and `run` throws the signal's reason. */
  readonly signal: AbortSignal;
};

/** Each call throws StackError. */
export type VolumeAccess = {
  list(): Promise<readonly VolumeDefinition[]>;
  /** Makes the volume count as used, so that pruning spares it. Only `remove` ends that. */
  protect(name: string): Promise<void>;
  remove(name: string): Promise<void>;
  /** Gives an empty volume the files that the image has at `target`, as a new volume gets them. */
  fill(name: string, image: string, target: string): Promise<void>;
  /** Returns null if the image is missing, or has no `sh`. */
  openShell(options: ShellOptions): Promise<VolumeShell | null>;
};

/** What a container does for its users. Observations are stored in recordings, so they hold no secrets. */
import type { WithWholeError, wholeError } from '../base/finding.ts';
import type { WatchedListeners } from '../platform/socket-watch.ts';

/** A `running` service serves no port, or its ports could not be checked. */
export type ServiceState = 'starting' | 'serving' | 'running' | 'finished' | 'stopped' | 'failing';

/** What the end of a log says about the program's present attempt to run. */
export type LogSigns = WithWholeError & {
  /**
   * `starting`: a build or a restart was logged. `booting`: a vaguer sign of a start. `crashed`: a file watcher, such as
   * nodemon, has reported a crash. `error`: an error was logged, which the program may have survived.
   * `waiting`: the program says that it waits or retries. `ready`: it says that it serves, or has answered a request.
   */
  readonly phase: 'starting' | 'booting' | 'waiting' | 'ready' | 'error' | 'crashed' | 'unknown';
  /** The ports on which it has said that it listens. */
  readonly announcedPorts: readonly number[];
  /**
   * The log shows answered requests. False if the program has never accepted a connection, or logs requests while no
   * port is open: those are requests that it sends, or gets over a Unix socket.
   */
  readonly hasAnswered: boolean;
  /** The time since it last logged something new, or else since the container started. */
  readonly quietMs: number;
  /** The time since it last showed that its start advances, as a migration does. Absent if it has not, or is in a loop. */
  readonly progressMs?: number;
  /** The error, redacted. */
  readonly error: string | null;
  /** The name of the server, if it is one whose option for its address is known. */
  readonly server: string | null;
};

export type ServiceExit = {
  /** The exit code. Like `wasRequested`, it is null if the engine has forgotten the exit. */
  readonly code: number | null;
  readonly wasRequested: boolean | null;
  /** It was asked to stop, and not just killed. It may then exit with any code, or outlast its grace period. */
  readonly wasStopped?: true;
  /** The length of the run that it ended; null if that is unknown. */
  readonly ranMs: number | null;
  readonly isOutOfMemory: boolean;
};

/** What an inspection saw of a container. The durations end at that moment, so mere ageing never makes it a failure. */
export type ServiceObservation = {
  /** The observation is valid only while the container still has this `id`, `state` and `startedAt`. */
  readonly id: string;
  readonly state: string;
  readonly startedAt: number | null;
  readonly uptimeMs: number;
  /** Its command only keeps the container alive, as in a dev container. */
  readonly isIdle: boolean;
  /** The container publishes a port. This includes a random host port, which is not listed while it is stopped. */
  readonly isPublished: boolean;
  /** It publishes a UDP port, which is not checked. */
  readonly hasUdpPort?: boolean | undefined;
  /** It should publish ports, but all its networks are internal. */
  readonly hasDroppedPorts?: true;
  /** It has a terminal, in which a debugger such as pdb may wait for input. */
  readonly hasTerminal?: boolean | undefined;
  /** How to connect it again, if it has lost all its networks. */
  readonly networkFix?: string | null;
  /** Its listening sockets; null if they were not read. */
  readonly listeners: WatchedListeners | null;
  /** For how long it has served no port, after it was seen to serve one; otherwise null. */
  readonly closedMs: number | null;
  readonly log: LogSigns | null;
  /** The last exits, the latest last. */
  readonly exits: readonly ServiceExit[];
  /** How the log ended before the last exit. */
  readonly lastWords: Pick<LogSigns, 'error' | typeof wholeError> | null;
};

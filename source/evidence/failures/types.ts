import type { Advice } from '../../model/finding.ts';
import type { ContainerDetails } from '../../platform/container.ts';

/** What an error says is wrong with a file. */
export type Complaint = 'missing' | 'denied' | 'read-only' | 'directory' | 'format';

/**
 * A `program` is searched on the PATH, a `package` as Node.js does it, and a `module` as Python does it. A `script` is
 * only a suspect: it was running, but the error is not about it.
 */
export type FileSubject = {
  readonly kind: 'path' | 'program' | 'package' | 'module' | 'script';
  readonly name: string;
  readonly complaint: Complaint;
};

/** An `address` could not be reached, a `name` not be resolved, and a `published-port` not be bound. */
export type NetworkSubject = {
  readonly kind: 'address' | 'name' | 'published-port';
  readonly host: string;
  readonly port: number | null;
  /** The name of the Traefik label on the target's container, if `port` comes from that label. */
  readonly label?: string | undefined;
};

/** The thing that an error is about. */
export type Subject = FileSubject | NetworkSubject;

/** `text` is not redacted. */
export type ErrorLine = { readonly origin: 'log' | 'engine' | 'health-check'; readonly text: string };

export type FailingService = {
  readonly name: string;
  readonly details: ContainerDetails;
  /** The other containers of its stack. */
  readonly peers: readonly ContainerDetails[];
  /** Compose builds its image. */
  readonly hasBuild: boolean;
  /** It belongs to the included stack. */
  readonly isShipped?: boolean;
  readonly upCommand: string;
};

/** `text` states only what was observed. There is no `fix` if the facts allow several. */
export type Diagnosis = Partial<Advice> & {
  readonly text: string;
  /** Another container whose problem causes this error, such as a server that is not running. */
  readonly culprit?: ContainerDetails;
  /** The service that has got a new address since the failing one started. */
  readonly movedService?: string;
};

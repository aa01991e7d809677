import type { System } from '../../base/topology.ts';
import type { Settings } from '../../engine/project-file.ts';
import type { Access, ContainerDetails, Credentials } from '../../engine/types.ts';
import type { Command } from './command.ts';
import type { MemberConfig, ReadFile } from './config.ts';

/** How a system's members are told from other containers, and how they are reached. */
export type Finding = {
  /** Its program, as it is run, without `.py` or `.sh`: that makes it certain. */
  runs(command: Command): boolean;
  /** Words in the names of its images. */
  readonly words: readonly string[];
  /** What else gives it away: a variable that only it reads. */
  shows?(clues: Clues): boolean;
  /** Ports that go together, or that only it has; the last resort, for an image of somebody's own. */
  readonly ports?: readonly number[];

  /** It is configured by its environment too, where an entrypoint may put what the container was not told. */
  readonly readsEnvironment?: true;
  /** Its configuration file, wherever it is; null where there is none, or no need to look: a file costs the engine some 45 ms. */
  file(given: Omit<MemberConfig, 'file'>, read: ReadFile): Promise<MemberConfig['file']>;
  /** The names that a member goes by among its own, and the hosts that it tells others to use. */
  names(config: MemberConfig): readonly (string | null)[];
  /** Of which cluster it is, where that is configured; and the addresses of those who keep its state. */
  cluster?(config: MemberConfig): { readonly name: string | null; readonly keptBy: readonly string[] };
  /** Where it listens unless it is told otherwise. */
  readonly port: number;
  /** Where the certificates lie that it, and its Postgres, would take from a client; null: none is asked for. */
  certificates?(config: MemberConfig): Readonly<Record<'own' | 'postgres', CertificateFiles | null>>;
  /** The certificates of its own port and of its PostgreSQL; null: TLS is off there. */
  serverFiles?(
    config: MemberConfig,
    read: ReadFile,
  ): Promise<Readonly<Partial<Record<'own' | 'postgres', ServerFiles | null>>>>;
  /** Its own port speaks PostgreSQL's protocol, in which the server says whether it has TLS. */
  readonly speaksPostgres?: true;
  /** Where and how it is asked; null: it lets nobody in. */
  door(config: MemberConfig): Door | null;
  /** Whether whoever reaches it may do anything; left out: not known. */
  trusts?(given: Pick<ContainerDetails, 'argv' | 'env'>): boolean;
  /** Who its members are by what it keeps elsewhere: where each is, and what would stand in its environment. */
  members?(access: readonly Access[]): Promise<readonly Named[]>;
  /** With what it lets itself in at others, by their names or addresses. */
  knows?(config: MemberConfig): readonly Lent[];
  /** The Postgres behind it, where that has a way of its own. */
  postgres?(config: MemberConfig): Door & { readonly port: number; readonly database: string };
};

/** `key`: null: in the same file. */
export type CertificateFiles = { readonly cert: string | null; readonly key: string | null };

/** Paths in the container. */
export type ServerFiles = {
  /** The certificate that the server presents. */
  readonly cert: string | null;
  /** The CA with which the server verifies its clients. It may have signed the server's certificate too. */
  readonly clientCa: string | null;
  /** The CA with which the member's own tools verify this server. */
  readonly serverCa?: string | null;
};

export type Named = {
  /** Which nobody else of its system has. */
  readonly name: string;
  readonly address: string;
  readonly env: Readonly<Record<string, string>>;
};

export type Lent = { readonly system: System; readonly at: readonly string[]; readonly credentials: Credentials };

/** What is looked at where the program tells nothing. `words`: of the image's name. */
export type Clues = Pick<ContainerDetails, 'argv' | 'env' | 'ports'> & { readonly words: readonly string[] };

export type Door = {
  /** Inside the container; null: as usual. */
  readonly port: number | null;
  readonly tls: boolean;
  /** Where it has TLS beside a plaintext `port`; used when sslmode requires TLS. */
  readonly tlsPort?: number;
  /** A password may be known that the member does not ask for; a probe that is told so should go on without one. */
  readonly credentials: Credentials;
  /** Of what is asked by HTTP: the page; left out: the system knows it. */
  readonly path?: string;
  /** What its file says and its answers do not, for its own probe; without secrets. */
  readonly told?: object;
};

export const nobody: Credentials = { username: null, password: null };

/** Of `user` and `password`. */
export const credentialsOf = ({ user, password }: Settings): Credentials => ({
  username: user ?? null,
  password: password ?? null,
});

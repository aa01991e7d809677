import { systemLabel } from '../../base/topology.ts';

export type PublishedPort = {
  readonly hostIp: string;
  readonly hostPort: number;
  readonly port: number;
  /** The variable that sets the host port, if the file uses one. */
  readonly variable: string | null;
  /** Set for UDP and SCTP. Such a port does not conflict with a TCP port, and is not tested. */
  readonly isNotTcp?: true;
};

export type ServiceDependency = {
  readonly service: string;
  readonly condition: 'started' | 'healthy' | 'completed';
  /** If false, the dependency counts only while one of its profiles is active. */
  readonly isRequired: boolean;
  /** The dependent service is to restart whenever this one does. */
  readonly restarts: boolean;
};

/** A network that a service joins. */
export type DeclaredNetwork = {
  readonly key: string;
  /** The engine's name for it, if the file sets one; see `networkNameOf`. */
  readonly name: string | null;
  /** The service's static addresses on this network, and its other names there. */
  readonly ipv4: string | null;
  readonly ipv6: string | null;
  readonly aliases: readonly string[];
};

/** Compose prefixes the key with the project's name, unless the network is named or external (compose-spec, 06-networks.md). */
export const networkNameOf = ({ key, name }: DeclaredNetwork, project: string): string => name ?? `${project}_${key}`;

/** A service as defined in the compose file, with variables interpolated. `environment` may contain secrets. */
export type ComposeService = {
  readonly name: string;
  /** Empty if the service runs in every profile. */
  readonly profiles: readonly string[];
  readonly image: string | null;
  /** Entrypoint and command as one argv. */
  readonly argv: readonly string[];
  readonly environment: Readonly<Record<string, string>>;
  readonly labels: Readonly<Record<string, string>>;
  readonly ports: readonly PublishedPort[];
  readonly memoryLimitBytes: number | null;
  /** The build's target stage; '' for the last stage; null if the service has no build section. */
  readonly buildTarget: string | null;
  /** The further names that the build gives its image; absent if there are none. */
  readonly buildTags?: readonly string[];
  /** The named volumes that the service mounts, with their mount paths. Bind mounts are excluded. */
  readonly volumes: readonly { readonly name: string; readonly target: string }[];
  /** Other names for the service: its hostname, container name and static IP addresses. */
  readonly aliases: readonly string[];
  /** Empty if it has a `network_mode`. */
  readonly networks: readonly DeclaredNetwork[];
  /** For each environment entry of the form `KEY: ${NAME:?…}` or `KEY: ${NAME:-${OTHER:?…}}`, maps KEY to NAME. */
  readonly required: Readonly<Record<string, string>>;
  readonly dependsOn: readonly ServiceDependency[];
  /** The number of containers that the file asks for. */
  readonly scale: number;
  /** The restart policy, such as `no` or `unless-stopped`. */
  readonly restart: string;
  readonly hasHealthCheck: boolean;
  /** Set if the service has rules in `develop.watch`. */
  readonly isWatchable?: true;
  /** It has a hook that Compose runs when it starts or stops the container, and that the engine knows nothing of. */
  readonly hasHooks?: true;
};

export type ComposeFile = {
  readonly name: string | null;
  readonly services: readonly ComposeService[];
  readonly subnets: readonly { readonly cidr: string; readonly variable: string | null }[];
  /** All required variables (`${X:?…}`), in file order. */
  readonly requiredVariables: readonly string[];
};

export const listComposeProfiles = ({ services }: ComposeFile): string[] => [
  ...new Set(services.flatMap((service) => service.profiles)),
];

export const servicesInProfile = (file: ComposeFile, profile: string | null): readonly ComposeService[] =>
  servicesInAnyProfile(file, profile === null ? [] : [profile]);

/** Returns the services that these profiles start; `*` selects all profiles. */
export const servicesInAnyProfile = ({ services }: ComposeFile, active: readonly string[]): readonly ComposeService[] =>
  services.filter(
    ({ profiles }) =>
      profiles.length === 0 || active.includes('*') || profiles.some((profile) => active.includes(profile)),
  );

export const declaredSystemOf = ({ labels }: ComposeService): string | undefined => labels[systemLabel];

export const listImageNames = ({ image, buildTags = [] }: ComposeService): readonly string[] =>
  image === null ? buildTags : [image, ...buildTags];

/**
 * Lists the included stack's passwords. One may have another as its default, so that Compose alone can start a stack
 * whose secrets file lacks it.
 */
export const listPasswordVariables = ({ requiredVariables, services }: ComposeFile): readonly string[] => [
  ...new Set([...requiredVariables, ...services.flatMap(({ required }) => Object.values(required))]),
];

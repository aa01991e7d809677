/** Details of a Sentinel that only the doctor reads. */
export type SentinelFacts = {
  readonly member: string;
  /** Path of the config file according to INFO server; null if there is none. */
  readonly configFile: string | null;
  /** Whether the config file is on a named volume or a bind mount, and so outlives the container. */
  readonly isConfigPersistent: boolean | null;
  /** Whether the config file is mounted as a single file rather than through its directory. */
  readonly isConfigSingleFileMount: boolean;
  /** The monitored masters. `host` is the name or address in use, such as `redis1` or `172.28.3.1`. */
  readonly monitors: readonly {
    readonly name: string;
    readonly host: string;
    readonly quorum: number;
    readonly voters: number;
    readonly downAfterMs: number;
    readonly failoverTimeoutMs: number;
    readonly authPassSet: boolean | null;
    /** Known replicas and Sentinels that this Sentinel has flagged as s_down, with the duration. */
    readonly downPeers: readonly {
      readonly kind: 'replica' | 'sentinel';
      readonly address: string;
      readonly ms: number;
    }[];
  }[];
  /** The announce-hostnames and resolve-hostnames settings; null if they could not be read. */
  readonly announceHostnames: boolean | null;
  readonly resolveHostnames: boolean | null;
};

/** Details of a Redis member that only the doctor reads. */
export type RedisFacts = {
  readonly member: string;
  /** CONFIG GET values without secrets. For passwords, the fields below record only whether they are set. */
  readonly config: Readonly<Record<string, string>>;
  readonly masterauthSet: boolean;
  readonly requirepassSet: boolean;
  readonly configFile: string | null;
};

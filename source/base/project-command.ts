/** One of the team's own commands, from the project file. */
export type ProjectCommand = {
  readonly name: string;
  /** The service or container in which it runs. */
  readonly service: string;
  /** A line for the container's `sh`, or a program and its arguments. */
  readonly run: string | readonly string[];
  readonly description?: string | undefined;
};

import type { ContainerConfiguration } from '../container.ts';

/** The fields of an inspect response that only the details show (docs.docker.com/reference/api/engine, ContainerInspect). */
export type ConfigurationResponse = Partial<{
  Config: { Labels?: Readonly<Record<string, string>> | null; Healthcheck?: HealthSettings | null };
  State: { Health?: Health | null; Healthcheck?: Health | null };
  HostConfig: { Tmpfs?: Readonly<Record<string, string>> | null };
  Mounts: readonly Partial<{ Destination: string; Type: string; Name: string; Source: string; RW: boolean }>[] | null;
}>;
/** Times are in ns. 0 stands for the default. */
type HealthSettings = Partial<{
  Test: readonly string[];
  Interval: number;
  StartPeriod: number;
  StartInterval: number;
}>;
type Health = { readonly Log?: readonly { readonly ExitCode?: number; readonly Output?: string }[] | null };

export function toContainerConfiguration(raw: ConfigurationResponse): ContainerConfiguration {
  const mounts = new Map(Object.keys(raw.HostConfig?.Tmpfs ?? {}).map((path) => [path, 'tmpfs']));
  for (const { Destination = '', Type, Name, Source, RW } of raw.Mounts ?? [])
    mounts.set(Destination, `${Type} ${Name || Source || ''}${RW === false ? ' (read-only)' : ''}`);

  // Compose writes `SERVICE:CONDITION:RESTART`, separated by commas (pkg/compose/create.go).
  const declared = raw.Config?.Labels?.['com.docker.compose.depends_on']?.split(',').filter(Boolean) ?? [];
  const dependencies = declared.map((entry) => {
    const [service = '', condition = 'started'] = entry.split(':');
    return [service, `until ${condition.replace('service_', '').replaceAll('_', ' ')}`] as const;
  });
  return { mounts: [...mounts].sort(), dependencies: dependencies.sort(), healthCheck: toHealthCheck(raw) };
}

function toHealthCheck({ Config, State }: ConfigurationResponse): ContainerConfiguration['healthCheck'] {
  const [form = 'NONE', ...words] = Config?.Healthcheck?.Test ?? [];
  if (form === 'NONE') return null;

  const last = (State?.Health ?? State?.Healthcheck)?.Log?.at(-1);
  return {
    argv: form === 'CMD-SHELL' ? ['sh', '-c', ...words] : words,
    result: last === undefined ? 'not run yet' : `exit code ${last.ExitCode}`,
    output: last?.Output ?? '',
    minIntervalMs: findMinIntervalMs(Config?.Healthcheck ?? {}),
  };
}

/** The defaults are 30 s, and 5 s during a start period (docs.docker.com/reference/dockerfile, HEALTHCHECK). */
function findMinIntervalMs({ Interval, StartPeriod, StartInterval }: HealthSettings): number {
  const intervalMs = Interval ? Interval / 1e6 : 30_000;
  const startIntervalMs = StartInterval ? StartInterval / 1e6 : 5_000;
  return StartPeriod ? Math.min(intervalMs, startIntervalMs) : intervalMs;
}

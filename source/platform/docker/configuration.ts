import type { ContainerConfiguration } from '../container.ts';

/** The fields of an inspect response that only the details show (docs.docker.com/reference/api/engine, ContainerInspect). */
export type ConfigurationResponse = Partial<{
  Config: { Labels?: Readonly<Record<string, string>> | null; Healthcheck?: { Test?: readonly string[] } | null };
  State: { StartedAt?: string; Health?: Health | null; Healthcheck?: Health | null };
  HostConfig: { Tmpfs?: Readonly<Record<string, string>> | null };
  Mounts: readonly Partial<{ Destination: string; Type: string; Name: string; Source: string; RW: boolean }>[] | null;
}>;
/** The engine keeps the last five runs, also across restarts (moby, daemon/health.go). */
type Health = { readonly Log?: readonly Partial<{ Start: string; ExitCode: number; Output: string }>[] | null };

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

  const runs = (State?.Health ?? State?.Healthcheck)?.Log ?? [];
  const last = runs.at(-1);
  const startedAt = Date.parse(State?.StartedAt ?? '');
  const runsSinceStart = runs.filter(({ Start = '' }) => Date.parse(Start) >= startedAt);
  return {
    argv: form === 'CMD-SHELL' ? ['sh', '-c', ...words] : words,
    result: last === undefined ? 'not run yet' : `exit code ${last.ExitCode}`,
    output: last?.Output ?? '',
    outputsSinceStart: runsSinceStart.map(({ Output = '' }) => Output),
  };
}

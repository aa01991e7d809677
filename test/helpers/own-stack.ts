import { afterAll, beforeAll, expect } from 'vitest';
import { runCli } from './cli.ts';
import { projectArgs } from './stack.ts';
import { stackEnvironment } from './stack-environment.ts';

/** Starts a separate copy of the included stack for a test file that sets PAWS_PROJECT before its imports. */
export function setUpSeparateStack(subnet: string, port: number, up: readonly string[]): void {
  const further = ['HAPROXY', 'HAPROXY_REPLICAS', 'HAPROXY_STATS', 'PGBOUNCER', 'PROMETHEUS'];
  Object.assign(
    process.env,
    stackEnvironment(subnet, port),
    Object.fromEntries(further.map((name, index) => [`PAWS_${name}_PORT`, `${port + 1 + index}`])),
    { PAWS_BACKEND_RATE: '2', PAWS_GRAFANA_IMAGE: 'none' },
  );
  const run = async (...args: readonly string[]): Promise<void> => {
    const { code, stderr } = await runCli([...args, ...projectArgs], { timeoutMs: 590_000 });
    expect(code, stderr).toBe(0);
  };
  beforeAll(() => run('up', '--install', ...up));
  afterAll(() => run('down', '--volumes'));
}

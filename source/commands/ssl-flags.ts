import { resolve } from 'node:path';
import { StackError } from '../base/errors.ts';
import { sslVariables } from '../base/ssl-modes.ts';
import { resolveSslPolicy } from '../systems/find/ssl-policy.ts';
import type { Flags } from './flags.ts';

/** Exports `--sslmode` and `--sslrootcert` for discovery, and checks them before anything connects. @throws StackError `usage` */
export async function applySslFlags({ sslmode, sslrootcert }: Flags, env: NodeJS.ProcessEnv): Promise<void> {
  // An unset shell variable must not turn verification off.
  if (sslmode === '' || sslrootcert === '')
    throw new StackError('usage.missing-value', `${sslmode === '' ? '--sslmode' : '--sslrootcert'} requires a value`);
  if (sslmode !== undefined) env[sslVariables.mode] = sslmode;
  if (sslrootcert !== undefined)
    env[sslVariables.rootCert] = sslrootcert === 'system' ? 'system' : resolve(sslrootcert);
  await resolveSslPolicy({ hasTls: true, settings: [], hostNames: [] }, env);
}

import { resolve } from 'node:path';
import { StackError } from '../base/errors.ts';
import { sslEnvVariableNames } from '../base/ssl-modes.ts';
import { resolveSslPolicy } from '../systems/find/ssl-policy.ts';
import type { GlobalFlags } from './flags.ts';

/** Validates `--sslmode` and `--sslrootcert` and stores them in `env`, where discovery reads them. @throws StackError `usage` */
export async function applySslFlags({ sslmode, sslrootcert }: GlobalFlags, env: NodeJS.ProcessEnv): Promise<void> {
  // Reject an empty value, such as from an unset shell variable, because it would silently turn verification off.
  if (sslmode === '') throw new StackError('usage.missing-value', '--sslmode requires a value');
  if (sslrootcert === '') throw new StackError('usage.missing-value', '--sslrootcert requires a value');

  if (sslmode !== undefined) env[sslEnvVariableNames.mode] = sslmode;
  if (sslrootcert !== undefined)
    env[sslEnvVariableNames.rootCert] = sslrootcert === 'system' ? 'system' : resolve(sslrootcert);

  // Called only for its errors, so that an invalid setting is reported before anything connects.
  await resolveSslPolicy({ hasTls: true, settings: [], hostNames: [] }, env);
}

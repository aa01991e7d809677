import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { clearNetworkRulesScript } from '../../../source/platform/faults/network-rules.ts';
import { createTestFolder } from '../../helpers/temporary-folder.ts';

const unsupported = 'echo "Failed to initialize nft: Protocol not supported" >&2; exit 1';

/** Runs the script as on a kernel without nf_tables, in a namespace with no legacy table and no interface. */
function clearWith(legacy: string): number | null {
  const folder = createTestFolder();
  for (const family of ['ip', 'ip6']) {
    writeFileSync(join(folder, `${family}tables-nft`), `#!/bin/sh\n${unsupported}\n`, { mode: 0o755 });
    writeFileSync(join(folder, `${family}tables-legacy`), `#!/bin/sh\n${legacy}\n`, { mode: 0o755 });
  }
  const script = clearNetworkRulesScript.replaceAll(/\/(proc|sys\/class)\/net/g, join(folder, 'none'));
  return spawnSync('sh', ['-c', script], { env: { PATH: `${folder}:/usr/bin:/bin` }, timeout: 10_000 }).status;
}

test('a namespace that never had a firewall rule is confirmed clean without nf_tables', () => {
  expect(clearWith('echo "-P INPUT ACCEPT"')).toBe(0);
});

test('a namespace is not confirmed clean if no iptables variant can list the rules, or if the paws-top chain is listed', () => {
  expect(clearWith(unsupported)).toBe(1);
  expect(clearWith('echo "-N PAWS-TOP-CUT"')).toBe(1);
});

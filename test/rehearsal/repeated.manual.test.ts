/** Each planted bug is found, and each corrected service passes, in every run. PAWS_TEST_RUNS changes their number. */
import { afterAll, beforeAll, describe, test } from 'vitest';
import { onlyCuts, plantedBugs, rehearseShop, type ShopServers, startShopServers } from './shops.ts';

const runs = Array.from({ length: Number(process.env.PAWS_TEST_RUNS ?? 10) }, (_, index) => index + 1);
const cases = plantedBugs.flatMap((shop) => runs.map((run) => ({ ...shop, run })));

let servers: ShopServers;
beforeAll(async () => {
  servers = await startShopServers();
}, 300_000);
afterAll(() => servers?.stop());

describe.concurrent('repeated rehearsals', { timeout: 300_000 }, () => {
  test.for(cases)('the corrected $name passes, run $run', async (shop, { expect }) => {
    const { code, findings, report } = await rehearseShop(servers, shop, 'correct');
    expect({ code, findings }, report.why).toEqual({ code: 0, findings: [] });
  });

  test.for(cases)('the buggy $name fails, run $run', async (shop, { expect }) => {
    const { code, findings, report } = await rehearseShop(servers, shop, 'buggy', [...onlyCuts, '--timeout', '8s']);
    expect({ code, findings }, report.why).toEqual({ code: 1, findings: shop.findings });
  });
});

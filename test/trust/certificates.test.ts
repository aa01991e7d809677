import type { TLSSocket } from 'node:tls';
import { expect, onTestFinished, test, vi } from 'vitest';
import { askAboutRefusedCertificates, requireTrustedCertificate } from '../../source/trust/certificates.ts';
import * as consent from '../../source/trust/consent.ts';

test('an accepted certificate counts, even if the next question gets no answer', async () => {
  onTestFinished(() => void vi.restoreAllMocks());
  vi.spyOn(consent, 'seekConsent').mockResolvedValue(false);
  vi.spyOn(consent, 'previewConsent').mockResolvedValue('ask');
  vi.spyOn(consent, 'remember').mockResolvedValue();
  vi.spyOn(consent, 'ask').mockResolvedValueOnce(true).mockResolvedValue(null);

  for (const host of ['a.invalid', 'b.invalid']) {
    const socket = {
      authorizationError: 'DEPTH_ZERO_SELF_SIGNED_CERT',
      getPeerCertificate: () => ({ fingerprint256: host }),
    } as unknown as TLSSocket;
    await expect(requireTrustedCertificate(socket, { host, port: 1 })).rejects.toMatchObject({
      code: 'precondition.tls-not-accepted',
    });
  }
  expect(await askAboutRefusedCertificates({})).toBe(true);
});

import { afterEach, expect, test, vi } from 'vitest';
import { StackError } from '../../../source/base/errors.ts';
import type { Platform } from '../../../source/platform/platform.ts';
import { JobImageWatch } from '../../../source/systems/find/project/outdated-jobs.ts';
import { containerWith } from '../../platform/containers.ts';

afterEach(() => vi.useRealTimers());

const job = containerWith({ imageId: 'sha256:1', container: { state: 'exited', exitCode: 0 } });

test('images are read again when that is due, and a failed read is named', async () => {
  vi.useFakeTimers({ toFake: ['Date'] });
  const inspectImage = vi.fn().mockResolvedValue({ id: 'sha256:1' });
  const subject = { platform: { inspectImage } as unknown as Platform, jobs: [job], containers: [job] };
  const watch = new JobImageWatch();
  const shown = await watch.read(subject);
  expect([shown, watch.hasChanged(subject, shown), inspectImage.mock.calls.length]).toEqual([{ ids: [] }, false, 1]);

  inspectImage.mockRejectedValue(new StackError('timeout.condition', 'no answer'));
  vi.setSystemTime(Date.now() + 15_000);
  await expect.poll(() => watch.hasChanged(subject, shown)).toBe(true);
  expect(await watch.read(subject)).toEqual({ ids: [], unchecked: expect.stringContaining('no answer') });
});

test('a reading that ends after a later one does not look like a change', async () => {
  const slow = Promise.withResolvers<never>();
  const inspectImage = vi.fn().mockReturnValueOnce(slow.promise).mockResolvedValue({ id: 'sha256:1' });
  const subject = { platform: { inspectImage } as unknown as Platform, jobs: [job], containers: [job] };
  const watch = new JobImageWatch();
  const earlier = watch.read({ ...subject, containers: [] });
  const shown = await watch.read(subject);

  slow.reject(new StackError('timeout.condition', 'no answer'));
  await earlier;
  expect(watch.hasChanged(subject, shown)).toBe(false);
});

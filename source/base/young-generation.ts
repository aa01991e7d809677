import { getHeapSpaceStatistics, setFlagsFromString } from 'node:v8';

const currentSize = (): number =>
  getHeapSpaceStatistics().find(({ space_name }) => space_name === 'new_space')?.space_size ?? 0;

/**
 * Keeps V8's young generation near its startup size. Letting it grow costs 40 MB of memory and saves only 0.2 % of a
 * core. V8 shrinks it when idle, so it may grow back to that size; otherwise garbage collection is three times slower.
 */
export function limitYoungGenerationSize(): void {
  const targetSize = currentSize(); // the size reached during startup
  let factor = 2;
  const adjustGrowth = (): void => {
    const wanted = currentSize() < targetSize ? 2 : 1;
    if (wanted !== factor) setFlagsFromString(`--semi-space-growth-factor=${wanted}`);
    factor = wanted;
  };
  adjustGrowth();
  setInterval(adjustGrowth, 1_000).unref();
}

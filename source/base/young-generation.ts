import { getHeapSpaceStatistics, setFlagsFromString } from 'node:v8';

const size = (): number =>
  getHeapSpaceStatistics().find(({ space_name }) => space_name === 'new_space')?.space_size ?? 0;

/**
 * Left alone, V8 lets the young generation grow to 32 MB and more in a process that runs all day: 40 MB to save 0.2 % of a core.
 * In a quiet moment it also shrinks it, and if it then can't grow back, collecting takes three times as long for good.
 */
export function holdYoungGeneration(): void {
  const enough = size(); // what starting took
  let factor = 2;
  const look = (): void => {
    const wanted = size() < enough ? 2 : 1;
    if (wanted !== factor) setFlagsFromString(`--semi-space-growth-factor=${wanted}`);
    factor = wanted;
  };
  look();
  setInterval(look, 1_000).unref();
}

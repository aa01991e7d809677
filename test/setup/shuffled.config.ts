/** The configuration of shuffled.ts. Vitest's own sequencer replaces ours, which runs the longest files first. */
import config from '../vitest.config.ts';

const sequence = { shuffle: { files: true, tests: true }, seed: Number(process.env.PAWS_TEST_ORDER) };

export default { ...config, test: { ...config.test, sequence } };

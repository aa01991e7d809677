import * as fc from 'fast-check';

// Property tests try the same inputs on every run. Another seed explores other inputs.
fc.configureGlobal({ seed: Number(process.env.PAWS_TEST_SEED ?? 1) });

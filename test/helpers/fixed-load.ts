import { loadSources } from '../../source/base/timeout-multiplier.ts';

// Timeouts must not depend on the load from other processes that run alongside the tests.
loadSources.runnableProcesses = () => 1;
loadSources.roundTripMs = () => 0;

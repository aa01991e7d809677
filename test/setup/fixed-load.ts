import { loadAndLatencyReaders } from '../../source/base/timeout-multiplier.ts';

// Timeouts must not depend on the load from other processes that run alongside the tests.
loadAndLatencyReaders.runnableProcesses = () => 1;
loadAndLatencyReaders.roundTripMs = () => 0;

import { machine } from '../../source/base/timeout-multiplier.ts';

// Timeouts must not depend on the load from other processes that run alongside the tests.
machine.running = () => 1;
machine.roundTripMs = () => 0;

import { machine } from '../../source/base/patience.ts';

// How long an answer may take must not depend on what else runs beside the tests.
machine.running = () => 1;
machine.roundTripMs = () => 0;

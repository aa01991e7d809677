import { inject } from 'vitest';
import { stackEnvironment, stateHome } from '../helpers/addresses.ts';

// Every paws-top that a test starts inherits these, so none can act on the developer's own stack by default.
const stack = inject('stacks')[Number(process.env.VITEST_POOL_ID) - 1];
if (stack === undefined) throw new Error('there are more workers than stacks: set PAWS_TEST_WORKERS, not --maxWorkers');
Object.assign(process.env, stackEnvironment(stack), { XDG_STATE_HOME: stateHome(stack) });

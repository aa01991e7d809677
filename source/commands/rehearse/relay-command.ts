import process from 'node:process';
import { createInterface } from 'node:readline';
import { StackError, shellExitCodes } from '../../base/errors.ts';
import { whenAborted } from '../../base/wait.ts';
import { createRelayControl } from '../../rehearsal/relay/control.ts';
import { buildRelayVariables } from '../../rehearsal/relay/variables.ts';
import { canWaitForInput, createOrphanSignal } from '../break/caller.ts';
import type { CommandDependencies } from '../command-dependencies.ts';
import { runUntilAborted } from '../until-aborted.ts';
import type { RelayFlags } from './declaration.ts';
import { openSelectedRelays } from './open-relays.ts';

/** Implements `paws-top relay`. It prints a line of JSON when it listens, and one for each line of its input. */
export async function relayCommand(dependencies: CommandDependencies<RelayFlags>): Promise<number> {
  const { flags, env, stdout } = dependencies;
  const signal = AbortSignal.any([dependencies.createMutationSignal(), createOrphanSignal()]);
  const print = (fields: object) => stdout.write(`${JSON.stringify({ schema: 1, ...fields })}\n`);
  // The address may come from a variable, because an argument would show its password in `ps`.
  const addresses = flags.typedAddresses ?? (env.PAWS_TOP_RELAY_ADDRESS ? [env.PAWS_TOP_RELAY_ADDRESS] : []);

  async function serve(): Promise<void> {
    const relays = await openSelectedRelays(dependencies, addresses);
    const control = createRelayControl(relays);
    await print({ url: relays[0]?.url, ...relays[0]?.address, variables: buildRelayVariables(relays, {}) });
    if (!canWaitForInput()) return whenAborted(signal);

    for await (const line of createInterface({ input: process.stdin })) {
      try {
        await print(control(line));
      } catch (error) {
        if (!(error instanceof StackError)) throw error;
        await print({ error: { code: error.code, message: error.message } });
      }
    }
  }

  // No cleanup is needed, because the relays and their faults end with the process.
  await runUntilAborted(signal, serve).catch((error: unknown) => {
    if (!signal.aborted) throw error;
  });
  return signal.aborted ? shellExitCodes.interrupted : 0;
}

import { pathToFileURL } from 'node:url';
import { onTestFinished } from 'vitest';
import { openAttachContext } from '../../../source/commands/attach-context.ts';
import { startLiveTrace } from '../../../source/rehearsal/attach/live-trace.ts';
import { planAttachment } from '../../../source/rehearsal/attach/plan.ts';
import type { TraceListener } from '../../../source/rehearsal/attach/types.ts';
import { defaultFlagsOf } from '../../helpers/flags.ts';
import { cli, plainEnvironment } from '../../helpers/pty.ts';

export const builtAgentFile = new URL('bundle/relay-agent.cjs', pathToFileURL(cli));

/** Attaches as the screen does, until the test ends. */
export async function attachInProcess(
  project: string,
  client: string,
  listener: TraceListener,
  agentFile = builtAgentFile,
) {
  const options = {
    flags: { ...defaultFlagsOf('trace'), project },
    env: plainEnvironment(),
    program: [process.execPath, cli],
  };
  const context = { ...(await openAttachContext(options)), agentFile };
  onTestFinished(context.platform.close);
  const target = await planAttachment(context, client, 'trace');
  const trace = await startLiveTrace(context, target, listener, new AbortController().signal);
  onTestFinished(() => trace.detach());
  return trace;
}

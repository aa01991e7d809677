import { docker, stackLabels } from '../helpers/stack.ts';

/** Returns the engine's lifecycle events for the stack's containers since `epochMs`, excluding health checks. */
export async function changesSince(epochMs: number): Promise<readonly string[]> {
  const stream = await docker.getEvents({
    since: epochMs / 1000,
    until: Date.now() / 1000,
    filters: {
      label: stackLabels,
      event: ['kill', 'die', 'stop', 'start', 'pause', 'unpause'],
    },
  });
  let text = '';
  for await (const chunk of stream) text += String(chunk);
  return text.split('\n').filter(Boolean);
}

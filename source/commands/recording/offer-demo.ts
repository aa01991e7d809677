import { createInterface } from 'node:readline/promises';

/** Prompts whether to show the bundled demo recording. Enter means yes; Ctrl+C and Ctrl+D mean no. */
export async function promptForDemo(input: NodeJS.ReadableStream, output: NodeJS.WritableStream): Promise<boolean> {
  const lines = createInterface({ input, output });
  const closed = new AbortController();
  lines.once('close', () => closed.abort());
  try {
    const answer = await lines.question('Show a recorded failover instead? [Y/n] ', { signal: closed.signal });
    return /^(y(es)?)?$/i.test(answer.trim());
  } catch {
    return false;
  } finally {
    lines.close();
  }
}

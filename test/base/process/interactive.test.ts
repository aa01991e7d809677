import { expect, onTestFinished, test } from 'vitest';
import { hasProc } from '../../helpers/proc.ts';
import { openTerminal } from '../../helpers/pty.ts';

test.each(hasProc ? ['linux', 'darwin'] : ['darwin'])(
  'as on %s, a background job is told from one in the foreground',
  async (platform) => {
    const script = `
    const { isInBackground } = await import('${new URL('../../../source/base/process/interactive.ts', import.meta.url)}');
    Object.defineProperty(process, 'platform', { value: '${platform}' });
    console.log('background=' + isInBackground());`;
    const job = '"$0" --input-type=module -e "$1"';
    const args = ['-mc', `${job}; ${job} & wait; read line`, process.execPath, script];
    const terminal = openTerminal({ command: 'bash', args });
    onTestFinished(terminal.close);
    await terminal.waitFor(/(background=\w+.*){2}/s, 30_000);
    expect(terminal.screen().match(/(?<=background=)\w+/g)).toEqual(['false', 'true']);
  },
  40_000,
);

import { PassThrough } from 'node:stream';
import type { ReadStream } from 'node:tty';
import { expect, test } from 'vitest';
import {
  createTerminalHandover,
  enableFocusReports,
  type SuspendTerminal,
  uiTerminalModes,
} from '../../../source/ui/connections/terminal-handover.ts';
import { createTerminalEmulator } from '../../helpers/emulator.ts';

/** Creates a terminal handover that records each step and runs on an emulated terminal. */
function recordedHandover(paced: Promise<void> | null = null) {
  const steps: string[] = [];
  const screen = createTerminalEmulator(40, 10);
  let written = '';
  const input = new PassThrough();
  const made = createTerminalHandover({
    stdin: { pause: () => steps.push('pause') } as unknown as NodeJS.ReadStream,
    stdout: {
      write(text: string) {
        written += text;
        screen.write(text, () => {});
        return true;
      },
    } as unknown as NodeJS.WriteStream,
    pacer: {
      drain() {
        steps.push('quiet');
        return paced;
      },
      resume: () => steps.push('resume'),
    },
    modes: uiTerminalModes(true),
    rawModes: enableFocusReports,
    settings: {
      save() {
        steps.push('save');
        return 'as it was';
      },
      restore: (saved) => steps.push(`restore ${saved}`),
    },
    openInput: () => input as unknown as ReadStream,
  });
  const suspend: SuspendTerminal = async (during) => {
    steps.push('suspend');
    await during().finally(() => steps.push('back'));
  };
  return { ...made, steps, suspend, input, screen, written: () => written };
}

test('waits for replies, suspends Ink, pauses input and saves settings, then undoes all of it', async () => {
  const { handOver, isHandedOver, suspend, steps } = recordedHandover();
  await handOver(suspend, async () => {
    expect(isHandedOver()).toBe(true);
    steps.push('turn');
  });
  expect(steps).toEqual(['quiet', 'suspend', 'pause', 'save', 'turn', 'restore as it was', 'back', 'resume']);
  expect(isHandedOver()).toBe(false);
});

test('restores the terminal when the handed-over code throws', async () => {
  const { handOver, isHandedOver, suspend, steps } = recordedHandover();
  const turn = handOver(suspend, async () => {
    throw new Error('no such thing');
  });
  await expect(turn).rejects.toThrow('no such thing');
  expect(steps.slice(-3)).toEqual(['restore as it was', 'back', 'resume']);
  expect(isHandedOver()).toBe(false);
});

test('enables line wrap and disables the mouse during a handover, then restores the modes and resets leftover ones', async () => {
  const { handOver, suspend, screen, written } = recordedHandover();
  let during: readonly string[] = [];
  await handOver(suspend, async ({ print }) => {
    during = screen.leftovers();
    print('\x1b[?1h\x1b[?1002h\x1b[?1004h\x1b[?2004h\x1b[?2026h\x1b[?25l\x1b[3;5r\x1b[31mhalf a line');
  });
  await new Promise<void>((resolve) => screen.write('', resolve));
  expect(during).toEqual([]);
  expect(screen.leftovers()).toEqual(['no line wrap', 'mouse reports', 'focus reports']);
  // The next frame starts in the first column, and the scroll region covers the whole screen again.
  expect(written().endsWith('\x1b[?7l\r\n\x1b[?1004h')).toBe(true);
  screen.write('\n'.repeat(12), () => {});
  await new Promise<void>((resolve) => screen.write('', resolve));
  expect(screen.text()).toBe('');
});

test('reclaim aborts the session and resolves once the screen is restored', async () => {
  const { handOver, reclaim, suspend, steps } = recordedHandover();
  expect(reclaim()).toBeNull();
  const begun = Promise.withResolvers<void>();
  const turn = handOver(suspend, async ({ signal }) => {
    begun.resolve();
    await new Promise<void>((resolve) => signal.addEventListener('abort', () => resolve()));
  });
  await begun.promise;
  await reclaim();
  expect(steps.at(-1)).toBe('resume');
  await turn;
});

test('reclaim cancels a handover that has not started yet', async () => {
  const answered = Promise.withResolvers<void>();
  const { handOver, reclaim, suspend, steps } = recordedHandover(answered.promise);
  const turn = handOver(suspend, async () => {
    steps.push('turn');
  });
  const back = reclaim();
  answered.resolve();
  await Promise.all([turn, back]);
  expect(steps).toEqual(['quiet', 'resume']);
});

test('seize restores the terminal immediately and only once', async () => {
  const { handOver, resetNow, suspend, steps } = recordedHandover();
  await handOver(suspend, async () => {
    resetNow();
    resetNow();
    steps.push('turn');
  });
  expect(steps.filter((step) => step.startsWith('restore'))).toHaveLength(1);
  expect(steps.indexOf('turn')).toBeGreaterThan(steps.indexOf('restore as it was'));
});

test('the wait for Enter also ends on Ctrl+C or reclaim', async () => {
  for (const how of ['enter', 'interrupt', 'reclaim'] as const) {
    const { handOver, suspend, input, handleInterrupt, reclaim } = recordedHandover();
    const waiting = Promise.withResolvers<void>();
    const turn = handOver(suspend, async ({ waitForEnter }) => {
      const done = waitForEnter();
      waiting.resolve();
      await done;
    });
    await waiting.promise;
    if (how === 'enter') input.write('\n');
    else if (how === 'interrupt') handleInterrupt();
    else await reclaim();
    await turn;
    expect(input.destroyed).toBe(true);
  }
});

test('a second handover waits until the screen is restored from the first', async () => {
  const { handOver, suspend, steps } = recordedHandover();
  await Promise.all([
    handOver(suspend, async () => {
      steps.push('one');
    }),
    handOver(suspend, async () => {
      steps.push('two');
    }),
  ]);
  expect(steps.indexOf('resume')).toBeLessThan(steps.indexOf('two'));
  expect(steps.filter((step) => step === 'resume')).toHaveLength(2);
});

import { sanitizeLine } from '../../base/format.ts';
import { isUtf8Locale } from '../../base/locale.ts';
import { formatStepDuration, type ProgressReporter, type ProgressRow } from '../../changes/progress.ts';
import type { ProgressOptions } from './progress-plain.ts';

const nameWidth = 8;
const frameIntervalMs = 120;
const eraseBelow = '\r\x1b[J';

/** Shows progress on a terminal. Each finished step leaves one line, and the current step is redrawn below those lines. */
export function createLiveProgress(options: ProgressOptions): ProgressReporter {
  const { output, env, color, now = () => performance.now() } = options;
  const glyphs = isUtf8Locale(env, process.platform) ? unicode : ascii;
  const paint = (tone: keyof typeof sgrCodes, text: string) =>
    color && !env.NO_COLOR ? `\x1b[${sgrCodes[tone]}m${text}\x1b[0m` : text;
  let step: (ActiveTask & { rows: readonly ProgressRow[] }) | null = null;
  const backgroundTasks = new Set<ActiveTask>();
  let drawnLines = 0;
  let ticks = 0;
  const width = () => Math.max(20, (output.columns ?? 80) - 1);
  const animate = (): NodeJS.Timeout => setInterval(() => draw([]), frameIntervalMs).unref();
  let timer: NodeJS.Timeout | undefined = animate();

  const formatStepLine = (mark: string, name: string, text: string, tookMs: number) => {
    const time = formatStepDuration(tookMs);
    // The mark and two spaces take 3 columns, and one more space comes before the time.
    const room = width() - nameWidth - 3 - time.length - 1;
    return `${mark} ${name.padEnd(nameWidth)} ${truncate(text, room).padEnd(room)} ${paint('dim', time)}`;
  };

  /** Lays the rows out in columns, top to bottom, as `ls` does. */
  const formatGrid = (rows: readonly ProgressRow[]) => {
    const longest = Math.max(...rows.map(({ name }) => name.length));
    // At least as wide as "unhealthy", so that columns do not shift when a state changes.
    const cellWidth = longest + Math.max(9, ...rows.map(({ state }) => state.length)) + 6;
    const columns = Math.max(1, Math.floor((width() - 2) / cellWidth));
    const cells = rows.map(({ name, state, tone }) => {
      const text = `${name.padEnd(longest)} ${state}`.slice(0, Math.min(cellWidth, width() - 2) - 3);
      return `${paint(tone, glyphs[tone])} ${text.padEnd(cellWidth - 2)}`;
    });
    const lineCount = Math.ceil(cells.length / columns);
    return Array.from({ length: lineCount }, (_, line) => {
      const lineCells = cells.filter((_cell, index) => index % lineCount === line);
      return `  ${lineCells.join('')}`.trimEnd();
    });
  };

  /** Draws a frame in one write: erases the previous live lines, prints the permanent lines, then the new live lines. */
  const draw = (permanentLines: readonly string[]) => {
    ticks += 1;
    const frame = glyphs.spinner[ticks % glyphs.spinner.length] ?? '';
    const formatTask = ({ name, detail, since }: ActiveTask) =>
      formatStepLine(paint('busy', frame), name, detail, now() - since);
    const stepLines = step === null ? [] : [formatTask(step), ...formatGrid(step.rows)];
    const liveLines = [...stepLines, ...Array.from(backgroundTasks, formatTask)];
    const cursorUp = drawnLines === 0 ? '' : `\x1b[${drawnLines}A`;
    if (drawnLines + permanentLines.length + liveLines.length === 0) return;

    const text = [...permanentLines, ...liveLines].map((line) => `${line}\n`).join('');
    output.write(cursorUp + eraseBelow + text);
    drawnLines = liveLines.length;
  };

  const endStep = (tone: 'good' | 'bad', text: string) => {
    if (step === null) return;
    const { name, since, rows } = step;
    step = null;
    // A failed step keeps its rows on the screen.
    const kept = tone === 'bad' ? formatGrid(rows) : [];
    draw([formatStepLine(paint(tone, glyphs[tone]), name, text, now() - since), ...kept]);
  };

  return {
    step: (name) => {
      endStep('good', step?.detail ?? '');
      step = { name, since: now(), detail: '', rows: [] };
      // The way back from a failure has steps after `close`.
      timer ??= animate();
      draw([]);
    },
    detail: (text) => {
      if (step !== null) step = { ...step, detail: text };
    },
    note: (text) => draw(text.split('\n').map((line) => paint('dim', `  ${sanitizeLine(line)}`))),
    rows: (rows) => {
      if (step !== null) step = { ...step, rows };
    },
    done: (text) => endStep('good', text),
    startBackgroundTask: (name) => {
      const task: ActiveTask = { name, since: now(), detail: '' };
      backgroundTasks.add(task);
      return {
        detail: (text) => {
          task.detail = text;
        },
        note: (text) => draw(text.split('\n').map((line) => paint('dim', `  ${sanitizeLine(line)}`))),
        done: (text) => {
          if (!backgroundTasks.delete(task)) return;
          draw(text === '' ? [] : [formatStepLine(paint('good', glyphs.good), name, text, now() - task.since)]);
        },
      };
    },
    close: (outcome) => {
      clearInterval(timer);
      timer = undefined;
      backgroundTasks.clear();
      endStep(outcome === 'failed' ? 'bad' : 'good', step?.detail ?? '');
    },
  };
}

type ActiveTask = { readonly name: string; readonly since: number; detail: string };

const sgrCodes = { good: '32', busy: '33', bad: '31', dim: '2' } as const;
const unicode = { good: '✓', busy: '·', bad: '✗', spinner: [...'⠋⠙⠹⠸⠼⠴⠦⠧⠇⠏'] };
const ascii = { good: '+', busy: '.', bad: 'x', spinner: [...'|/-\\'] };

/** Truncates to `room` characters. Assumes that each character is one column wide. */
function truncate(text: string, room: number): string {
  return sanitizeLine(text).replaceAll(/\s+/g, ' ').slice(0, Math.max(0, room));
}

import type { AppProbe } from '../../application/probe.ts';
import { clip } from '../../base/format.ts';
import type { ProgressOutput } from '../../changes/progress.ts';
import type { MeasuredClient } from '../../drills/measure/client.ts';
import { connectionFateTexts, laneNames } from '../../drills/report/client-view.ts';
import { formatLaneBand } from '../../drills/report/print/terminal-chart.ts';
import type { DrillProgress } from '../../systems/contract/drills/types.ts';
import { type TextOptions, toAsciiText } from '../../text/plain-table.ts';
import { createProgressPrinter } from '../drill/drill.ts';

const sliceMs = 250;
const labelWidth = 18;
const maxColumns = 120;

type LiveViewOptions = Omit<TextOptions, 'width'> & {
  readonly output: ProgressOutput & { readonly rows?: number };
  readonly isInPlace: boolean;
  readonly hasCommand: boolean;
};

/**
 * Prints each stage and event as a line, and on a terminal redraws the lanes below them. A running command has the terminal to
 * itself, because a redraw would erase its output and its prompts.
 */
export function createLiveView({ output, isInPlace, hasCommand, color, ascii }: LiveViewOptions) {
  let clients: readonly MeasuredClient[] = [];
  let probes: readonly AppProbe[] = [];
  let isShown = false;
  let drawnLines = 0;

  /** A lane is a row that shows which of the latest requests succeeded, with one character for each `sliceMs`. */
  function formatLanes(): string[] {
    const width = (output.columns || 80) - 1;
    const columns = Math.max(1, Math.min(maxColumns, width - labelWidth));
    const to = sliceMs * Math.floor(performance.now() / sliceMs);
    const window = { from: to - columns * sliceMs, to, sliceMs, injectedAt: to };
    const lines = clients.flatMap(({ route, writer, open, healthySince }) => {
      const lanes = { [laneNames.writes]: writer.writes, [laneNames.reads]: writer.reads, [laneNames.open]: open.lane };
      const { state } = connectionFateTexts[open.states().at(-1)?.fate ?? 'kept'];
      const health = healthySince() === null ? 'writes are down' : 'writes succeed';

      const heading = clip(`${route.system} ${route.name} · ${health} · open connection: ${state}`, width);
      const bands = Object.entries(lanes).map(([name, lane]) => {
        const label = `  ${name}`.padEnd(labelWidth);
        return label + formatLaneBand(lane.histogram(window), color);
      });
      return [heading, ...bands];
    });
    const apps = probes.map(({ name, error }) => clip(`${name} · ${error() ?? 'healthy'}`, width));
    // Fit the terminal's height, because a line that has scrolled away cannot be redrawn.
    return [...lines, ...apps].slice(0, (output.rows || 24) - 2);
  }

  function draw(permanentText = ''): void {
    const lines = isShown ? formatLanes() : [];
    const lanes = lines.map((line) => `${line}\n`).join('');
    // Moves the cursor up to the first lane, and clears the screen from there.
    const erase = drawnLines === 0 ? '' : `\x1b[${drawnLines}A\r\x1b[J`;
    const frame = `${erase}${permanentText}${ascii ? toAsciiText(lanes) : lanes}`;
    drawnLines = lines.length;
    if (frame !== '') output.write(frame);
  }

  const print = createProgressPrinter({ write: draw });
  const timer = isInPlace ? setInterval(draw, sliceMs) : undefined;
  return {
    onWriting(started: readonly MeasuredClient[], startedProbes: readonly AppProbe[]): void {
      clients = started;
      probes = startedProbes;
    },
    onProgress(progress: DrillProgress): void {
      const { stage } = progress;
      // `breaking` is the stage in which the user's command runs, or the user causes the failover by hand.
      isShown = isInPlace && (stage === 'recovering' || stage === 'healing' || (stage === 'breaking' && !hasCommand));
      print(progress);
    },
    /** Call this when the user presses Enter, so that the next redraw also erases the line that the terminal added. */
    onEnter(): void {
      if (drawnLines > 0) drawnLines += 1;
    },
    close(): void {
      clearInterval(timer);
      isShown = false;
      draw();
    },
  };
}

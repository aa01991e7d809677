import { formatDuration } from '../../base/format.ts';
import type { ActionProgress } from '../../systems/kit/types.ts';
import { hangingIndentSpans, span } from '../../text/spans.ts';
import { padToWidth, sanitizeText, truncateEnd } from '../../text/text.ts';
import { bulletedPanelLines, drawPanel, type Panel, type PanelLine } from '../frame/panel.ts';
import type { ScreenModel } from '../frame/screen.ts';
import type { LayerOfKind } from '../layers.ts';
import { actionTitleSpans } from './action-dialog.ts';

/** Renders an action's progress: its timed steps, scrolled to the newest, and its result. */
export function drawActionProgress(layer: LayerOfKind<'action-progress'>, model: ScreenModel, room: number): Panel {
  const progress = model.actions?.progress ?? null;
  if (progress === null) {
    return drawPanel({ title: [span('no action is running', 'faint')], text: [], top: 0, footer: [] }, model, room);
  }

  const columns = model.columns - 4;
  const steps = progress.steps.flatMap((step) => stepLines(step, progress.startedAt, columns));
  const text = [...steps, ...outputLines(progress, columns)];
  const title = actionTitleSpans(progress.action.label, progress.targets);
  // Use about half the height, so that the action's effect stays visible above the panel.
  const height = progress.stage === 'failed' && text.length > steps.length ? room : Math.max(8, Math.ceil(room / 2));
  return drawPanel({ title, text, top: layer.top, footer: drawFooter(progress, model.now, columns) }, model, height);
}

function stepLines({ at, text }: ActionProgress['steps'][number], since: number, columns: number): PanelLine[] {
  const seconds = ((at - since) / 1000).toFixed(1);
  const time = padToWidth(`+${seconds} s`, 8, 'right');
  return hangingIndentSpans([span(`${time}  `, 'faint')], text, columns).map((spans) => ({ spans }));
}

/** Running output is cut to one row a line, so that the panel keeps its height. That of a failure is shown in full. */
function outputLines({ output = [], stage }: ActionProgress, columns: number): readonly PanelLine[] {
  const mark = span('│ ', 'faint');
  if (stage === 'failed')
    return output.flatMap((line) => hangingIndentSpans([mark], line, columns)).map((spans) => ({ spans }));
  return output.map((line) => ({ spans: [mark, span(truncateEnd(sanitizeText(line), columns - 2), 'faint')] }));
}

function drawFooter(progress: ActionProgress, now: number, columns: number): readonly PanelLine[] {
  const { stage, startedAt, endedAt, result } = progress;
  const elapsedMs = Math.max(0, (endedAt ?? now) - startedAt);
  const took = endedAt === null ? `${Math.floor(elapsedMs / 1000)} s` : formatDuration(elapsedMs);
  switch (stage) {
    case 'running':
      return [{ spans: [span(`running for ${took}`, 'strong'), span('; Esc does not stop it', 'faint')] }];
    case 'stopping':
      return [{ spans: [span(`stopping at the next safe point (running for ${took})`, 'strong')] }];
    case 'done':
      return bulletedPanelLines([span('✔', 'good')], `Done after ${took}: ${result ?? ''}`, columns);
    case 'failed':
      return bulletedPanelLines([span('✖', 'bad')], `Failed after ${took}: ${result ?? ''}`, columns);
    default:
      return stage satisfies never;
  }
}

import { duration } from '../../base/format.ts';
import type { ActionProgress } from '../../systems/kit/types.ts';
import { hung, span } from '../../text/spans.ts';
import { fill } from '../../text/text.ts';
import { marked, type Panel, type PanelLine, panelOf } from '../frame/panel.ts';
import type { Model } from '../frame/screen.ts';
import type { Layer } from '../layers.ts';
import { titleOf } from './action-dialog.ts';

/** Renders an action's progress: its timed steps, scrolled to the newest, and its result. */
export function progressPanel(layer: Extract<Layer, { kind: 'action-progress' }>, model: Model, room: number): Panel {
  const progress = model.actions?.progress ?? null;
  if (progress === null) {
    return panelOf({ title: [span('no action runs', 'faint')], text: [], top: 0, foot: [] }, model, room);
  }
  const columns = model.columns - 4;
  const text = progress.steps.flatMap((step) => stepLines(step, progress.startedAt, columns));
  return panelOf(
    {
      title: titleOf(progress.action.label, progress.targets),
      text,
      top: layer.top,
      foot: footOf(progress, model.now, columns),
    },
    model,
    // Use about half the height, so that the action's effect stays visible above the panel.
    Math.max(8, Math.ceil(room / 2)),
  );
}

function stepLines(
  { at, text }: ActionProgress['steps'][number],
  since: number,
  columns: number,
): readonly PanelLine[] {
  const time = `+${((at - since) / 1000).toFixed(1)} s`;
  return hung([span(`${fill(time, 8, 'right')}  `, 'faint')], text, columns).map((spans) => ({ spans }));
}

function footOf(progress: ActionProgress, now: number, columns: number): readonly PanelLine[] {
  const { stage, startedAt, endedAt, result } = progress;
  const passed = Math.max(0, (endedAt ?? now) - startedAt);
  const took = endedAt === null ? `${Math.floor(passed / 1000)} s` : duration(passed);
  switch (stage) {
    case 'running':
      return [{ spans: [span(`runs for ${took}`, 'strong'), span(': Esc leaves it running', 'faint')] }];
    case 'stopping':
      return [{ spans: [span(`stops at the next safe point, ${took} so far`, 'strong')] }];
    case 'done':
      return marked([span('✔', 'good')], `Done after ${took}: ${result ?? ''}`, columns);
    case 'failed':
      return marked([span('✖', 'bad')], `Failed after ${took}: ${result ?? ''}`, columns);
    default:
      return stage satisfies never;
  }
}

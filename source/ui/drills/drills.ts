import { plural } from '../../base/format.ts';
import { formatTimeLimit, formatPredictedRange as range } from '../../drills/format-durations.ts';
import { measuredSystems } from '../../drills/measured.ts';
import type { DrillPlan } from '../../systems/kit/drills/types.ts';
import { systemTitle } from '../../systems/systems.ts';
import { applyFilter, filterFor } from '../../text/filter.ts';
import { hangingIndentSpans, type Spans, span } from '../../text/spans.ts';
import { type Column, createTableSection } from '../../text/table.ts';
import { padToWidth, sanitizeText } from '../../text/text.ts';
import { drawListWithDetails } from '../frame/chooser.ts';
import type { RenderedScreen, ScreenArea, ScreenModel } from '../frame/screen.ts';
import type { Layer } from '../layers.ts';
import { describeFaults, describeHealing, drillTargetSystem, toleranceSentences, toleranceText } from './drill-text.ts';
import { selectedPlan, targetNames } from './state-drills.ts';

type Menu = Extract<Layer, { kind: 'drills' }>;

/** Draws the drill menu: all drills planned against the current stack, and the details of the selected one. */
export function drillsScreen(layer: Menu, model: ScreenModel, body: ScreenArea): RenderedScreen {
  const all = model.drills?.plans() ?? null;
  const plans = applyFilter(filterFor(layer.filter), all ?? [], searchText);
  const picked = selectedPlan(layer.drill, plans);
  const amount = all === null ? [] : [span(' ── ', 'faint'), span(plural(all.length, 'drill'))];
  const table = createTableSection({
    columns,
    rows: plans,
    key: ({ drill }) => drill.id,
    trouble: () => null,
    sort: undefined,
    dim: ({ missing }) => missing.length > 0,
  });
  const drawn = drawListWithDetails(
    {
      title: [span('Break something', 'strong'), ...amount],
      table,
      picked: picked?.drill.id,
      filter: layer.filter,
      empty: emptyText(model, all),
      about: picked === undefined ? null : { title: titleOf(picked), lines: (room) => detailLines(picked, room) },
    },
    model,
    body,
  );
  return { ...drawn, shown: { ...drawn.shown, plans } };
}

const titleOf = ({ drill }: DrillPlan): Spans => [
  span(sanitizeText(drill.label), 'strong'),
  span(' ── ', 'faint'),
  span(drill.id),
];

function emptyText({ view }: ScreenModel, all: readonly DrillPlan[] | null): string {
  if (view === null) return 'looking for the stack';
  if (all === null) return 'looking at what can be broken …';
  return all.length === 0 ? 'there is nothing here that a drill could break' : 'no drill matches';
}

const searchText = ({ drill, missing, ...plan }: DrillPlan): string =>
  [drill.id, drill.label, drill.does, targetNames({ drill, missing, ...plan }), ...missing].join(' ');

/** Returns the longest predicted downtime, which determines how long the user waits. */
function slowestPrediction({ predictions }: DrillPlan): string {
  const all = Object.values(predictions).sort((a, b) => b.maxMs - a.maxMs);
  return all[0] === undefined ? '–' : range(all[0]);
}

const systemText = (plan: DrillPlan): string => {
  const system = drillTargetSystem(plan);
  return system === null ? 'several' : systemTitle(system);
};

const columns: readonly Column<DrillPlan>[] = [
  { id: 'system', title: 'SYSTEM', kind: 'identity', width: 8, keep: 4, cell: systemText },
  {
    id: 'drill',
    title: 'DRILL',
    kind: 'identity',
    width: 12,
    grows: { by: 'content', max: 20 },
    keep: 9,
    cell: ({ drill }) => drill.label,
  },
  {
    id: 'target',
    title: 'TARGET',
    kind: 'identity',
    width: 10,
    grows: { by: 'room', max: 30 },
    keep: 8,
    cell: (plan) => targetNames(plan) || '–',
  },
  {
    id: 'predicted',
    title: 'PREDICTED',
    kind: 'figure',
    width: 9,
    grows: { by: 'content', max: 14 },
    keep: 7,
    cell: slowestPrediction,
  },
  {
    id: 'left',
    title: 'LEFT',
    kind: 'figure',
    width: 8,
    grows: { by: 'content', max: 40 },
    keep: 3,
    cell: (plan) => toleranceText(plan) || '–',
  },
  {
    id: 'ready',
    title: 'READY',
    kind: 'figure',
    width: 5,
    keep: 6,
    cell: ({ missing }) => (missing.length === 0 ? span('yes', 'good') : span('✖ no', 'bad')),
  },
];

const nameColumns = 11;

/** Lists the most important details first. If space is short, prediction reasons are omitted; the dialog shows them. */
function detailLines(plan: DrillPlan, { columns, lines: room }: ScreenArea): readonly Spans[] {
  const { drill, predictions, missing } = plan;
  const measured = measuredSystems().filter((system) => drill.expects[system] !== undefined);
  const lines = (name: string, values: readonly string[], mark: Spans = []) =>
    values.flatMap((value, index) =>
      hangingIndentSpans([span(padToWidth(index === 0 ? name : '', nameColumns), 'faint'), ...mark], value, columns),
    );
  const predicted = (withReasons: boolean) =>
    measured.flatMap((system) => {
      const prediction = predictions[system];
      if (prediction === undefined) return [];
      const target = `target ${formatTimeLimit(drill.expects[system]?.targetMs ?? 0)}`;
      return [`${systemTitle(system)} ${range(prediction)}, ${target}${withReasons ? `: ${prediction.why}` : ''}`];
    });
  const all = (withReasons: boolean) => [
    ...lines('missing', missing, [span('✖ ', 'bad')]),
    ...lines('does', [drill.does]),
    ...lines('predicted', predicted(withReasons)),
    ...lines('tolerance', toleranceSentences(plan)),
    ...lines('to whom', describeFaults(plan)),
    ...lines('after', [describeHealing(drill, predictions)]),
  ];
  const full = all(true);
  return full.length <= room ? full : all(false);
}

import { plural } from '../../base/format.ts';
import { explainPredictions } from '../../drills/report/prediction-view.ts';
import { formatPredictedRange, formatTimeLimit } from '../../model/drills/format.ts';
import { isWithoutEngine } from '../../model/snapshot.ts';
import type { StackView } from '../../model/view.ts';
import type { DrillPlan } from '../../systems/contract/drills/types.ts';
import { systemTitle } from '../../systems/systems.ts';
import { type SearchText, searchByWords } from '../../text/filter.ts';
import { hangingIndentSpans, type Spans, span, titleSpans } from '../../text/spans.ts';
import { type Column, createTableSection, leftAlignedColumn, rightAlignedColumn } from '../../text/table.ts';
import { padToWidth, sanitizeText, truncateStart } from '../../text/text.ts';
import type { AreaSize } from '../components/Area.tsx';
import { useKeyLayout } from '../components/key-layout.ts';
import { ListWithDetails } from '../components/ListWithDetails.tsx';
import type { LayerOfKind } from '../layers.ts';
import {
  describeFaults,
  describeHealing,
  describeToleranceDuringDrill,
  drillHeading,
  drillName,
  drillTargetSystem,
  formatToleranceDuringDrill,
} from './drill-text.ts';
import { formatDrillTargets, selectedDrillPlan } from './state-drills.ts';

type MenuProps = Readonly<{ layer: LayerOfKind<'drills'>; view: StackView | null; all: readonly DrillPlan[] | null }>;

/** This leaves room for the title in the smallest terminal. */
const maxTypedColumns = 22;

/** Draws the drill menu: all drills planned against the current stack, and the details of the selected one. */
export function DrillMenu({ layer, view, all }: MenuProps) {
  const plans = searchByWords(layer.filter, all ?? [], toSearchText);
  const selected = selectedDrillPlan(layer.drill, plans);
  const dim = ({ missing }: DrillPlan) => missing.length > 0;
  const step = layer.detailsStep ?? 0;
  const title = titleSpans('Failure drills', ...(all === null ? [] : [plural(all.length, 'drill')]));
  useKeyLayout({ plans });
  return (
    <ListWithDetails
      title={[
        ...title,
        span('  : ', 'strong'),
        span(`${truncateStart(sanitizeText(layer.filter, Infinity), maxTypedColumns)}▏`),
      ]}
      table={createTableSection({ columns, rows: plans, key: ({ drill }) => drill.id, dim })}
      selectedKey={selected?.drill.id}
      empty={emptyText(view, all)}
      details={selected ? { title: drillHeading(selected), step, lines: (room) => detailLines(selected, room) } : null}
    />
  );
}

function emptyText(view: StackView | null, all: readonly DrillPlan[] | null): string {
  if (view === null) return 'looking for the stack';
  if (all === null) return 'checking which drills can run …';
  if (all.length > 0) return 'no drill matches';
  return isWithoutEngine(view.snapshot)
    ? 'no drill applies; try paws-top measure ADDRESS'
    : 'no drill applies to this stack';
}

const toSearchText = (plan: DrillPlan): SearchText => ({
  name: plan.drill.id,
  description: [drillName(plan), plan.drill.label, plan.drill.does, formatDrillTargets(plan), ...plan.missing].join(
    ' ',
  ),
});

/** Returns the longest predicted downtime, which determines how long the user waits. */
function slowestPrediction({ predictions }: DrillPlan): string {
  const [slowest] = Object.values(predictions).sort((a, b) => b.maxMs - a.maxMs);
  return slowest === undefined ? '–' : formatPredictedRange(slowest);
}

const systemText = (plan: DrillPlan): string => {
  const system = drillTargetSystem(plan);
  return system === null ? 'several' : systemTitle(system);
};

const columns: readonly Column<DrillPlan>[] = [
  leftAlignedColumn('system', 'SYSTEM', 8, 4, { grows: { by: 'content', max: 20 }, cell: systemText }),
  leftAlignedColumn('drill', 'DRILL', 12, 9, { grows: { by: 'content', max: 20 }, cell: drillName }),
  leftAlignedColumn('target', 'TARGET', 12, 8, {
    grows: { by: 'room', max: 30 },
    cell: (plan) => formatDrillTargets(plan) || '–',
  }),
  rightAlignedColumn('predicted', 'PREDICTED', 9, 7, { grows: { by: 'content', max: 14 }, cell: slowestPrediction }),
  rightAlignedColumn('left', 'CAN LOSE', 8, 3, { grows: { by: 'content', max: 40 }, cell: formatToleranceDuringDrill }),
  rightAlignedColumn('ready', 'READY', 5, 6, {
    cell: ({ missing }) => (missing.length === 0 ? span('yes', 'good') : span('✖ no', 'bad')),
  }),
];

const nameColumns = 11;

/** Describes a drill, most important details first. If space is short, the reasons for the predictions are omitted. */
function detailLines(plan: DrillPlan, { columns, lines: room }: AreaSize): readonly Spans[] {
  const { drill, predictions, missing } = plan;

  const drawField = (name: string, values: readonly string[], mark: Spans = []) =>
    values.flatMap((value, index) =>
      hangingIndentSpans([span(padToWidth(index === 0 ? name : '', nameColumns), 'faint'), ...mark], value, columns),
    );

  const describePredictions = (withReasons: boolean) =>
    explainPredictions(predictions).map(({ system, prediction, why }) => {
      const target = `predicted, target ${formatTimeLimit(drill.expects[system]?.targetMs ?? 0)}`;
      const text = `${systemTitle(system)} ${formatPredictedRange(prediction)} ${target}`;
      return withReasons ? `${text}: ${why}` : text;
    });

  const drawAllFields = (withReasons: boolean) => [
    ...drawField('cannot run', missing, [span('✖ ', 'bad')]),
    ...drawField('warning', plan.warnings ?? [], [span('▲ ', 'warning')]),
    ...drawField('summary', [drill.does]),
    ...drawField('downtime', describePredictions(withReasons)),
    ...drawField('tolerance', describeToleranceDuringDrill(plan)),
    ...drawField('fault', describeFaults(plan)),
    ...drawField('healing', [describeHealing(plan)]),
  ];

  const full = drawAllFields(true);
  return full.length <= room ? full : drawAllFields(false);
}

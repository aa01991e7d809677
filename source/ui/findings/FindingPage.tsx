import { describeCode, type Finding, fixOf, isExplainedNote, problemsOf, shownLevelOf } from '../../model/finding.ts';
import { showWhole } from '../../model/quotes.ts';
import { listContext } from '../../stack/causes/explanations.ts';
import { groupByCause } from '../../stack/causes/groups.ts';
import { levelMark } from '../../systems/contract/pane.ts';
import { adviceSpans, findCommands } from '../../text/commands.ts';
import { hangingIndentSpans, labelledLines, type Spans, span, titleSpans } from '../../text/spans.ts';
import { sanitizeText } from '../../text/text.ts';
import type { Style } from '../../text/theme.ts';
import { useArea } from '../components/Area.tsx';
import { maxFrameColumns } from '../components/Frame.tsx';
import { ScrollView } from '../components/ScrollView.tsx';
import { listVerdictReasons } from '../frame/Header.tsx';
import type { LayerProps, MenuModel, ModelPart, ScreenModel } from '../frame/screen.ts';
import type { LayerOfKind } from '../layers.ts';
import { type FixOffer, listFixOffers } from './fix-offer.ts';

type RootCause = { readonly finding: Finding; readonly consequences: readonly Finding[] };

/** Returns the root causes of the verdict, and the one that the layer shows. */
function selectRootCause(
  { step }: LayerOfKind<'finding'>,
  { view, now }: ModelPart<'now'>,
): { readonly causes: readonly RootCause[]; readonly shown: RootCause | undefined } {
  const reasons = view === null ? [] : listVerdictReasons(view, now);
  const problems = problemsOf({ reasons });
  const causes: RootCause[] = groupByCause(problems)
    .flatMap(({ roots, consequences }) => roots.map((finding) => ({ finding, consequences })))
    .sort((a, b) => problems.indexOf(a.finding) - problems.indexOf(b.finding));
  for (const finding of reasons) if (isExplainedNote(finding)) causes.push({ finding, consequences: [] });
  return { causes, shown: causes.at(step % causes.length) };
}

const labelColumns = 10;
const noProblems = 'The verdict lists no problems. D runs further checks.';
const stillChecking = 'The clients and their errors are still being checked.';

/** Draws one root cause with its evidence, its fix and its consequences. */
export function FindingPage({ layer, ...model }: LayerProps<'finding'> & ModelPart<'now'> & MenuModel) {
  const { causes, shown } = selectRootCause(layer, model);
  const body = useArea();
  const empty = [[span(model.view?.awaitsInspection ? stillChecking : noProblems)]];
  if (shown === undefined) return <ScrollView title={titleSpans('Cause and fix')} lines={empty} position={layer} />;

  const width = body.columns - maxFrameColumns;
  function drawField(
    label: string,
    texts: readonly string[],
    style: Style = 'plain',
    wrap = hangingIndentSpans,
  ): readonly Spans[] {
    const paragraphs = texts.flatMap((text) => text.split('\n'));
    const lines = labelledLines(label.padEnd(labelColumns), paragraphs, width, style, wrap);
    return lines.length === 0 || body.lines < 18 ? lines : [...lines, []];
  }

  const { finding, consequences } = shown;
  const quotes = [finding, ...consequences].flatMap((other) => other.quotes ?? []);
  const toWhole = (line: string): string => showWhole(line, { quotes });
  const offers = listFixOffers(finding, model).map(({ label, intent }, index) =>
    intent.ui === 'finding-repeat' ? `${index === 0 ? 'Enter' : 'r'}: ${label}` : `Enter: ${label} …`,
  );
  const others = causes.filter((cause) => cause !== shown).map((cause) => cause.finding.text);
  const lines = [
    ...drawField('cause', [finding.text], 'strong', adviceSpans),
    ...drawField('evidence', (finding.evidence ?? []).map(toWhole)),
    ...drawField('fix', [fixOf(finding)], 'strong', adviceSpans),
    ...drawField('action', offers, 'strong'),
    ...drawField('context', listContext([finding, ...consequences]).map(toWhole)),
    ...drawField(
      'leads to',
      consequences.map(({ text }) => text),
    ),
    ...drawField('code', [`${finding.code}: ${describeCode(finding.code).meaning}`], 'faint'),
    ...drawField('others', others, 'faint'),
  ];
  const position = causes.length > 1 ? [`${causes.indexOf(shown) + 1} of ${causes.length}`] : [];
  const title = [levelMark(shownLevelOf(finding)), span(' '), ...titleSpans('Cause and fix', ...position)];
  return <ScrollView title={title} lines={lines} position={layer} />;
}

type ShownFix = Readonly<{ finding: Finding; text: string; commands: readonly string[]; offers: readonly FixOffer[] }>;

/** Returns the shown cause's fix as text and commands to copy, and what the page offers to do. Null if no cause is shown. */
export function findShownFix(layer: LayerOfKind<'finding'>, model: ScreenModel): ShownFix | null {
  const finding = selectRootCause(layer, model).shown?.finding;
  if (finding === undefined) return null;

  // The text may be pasted into a terminal, so it has no control characters.
  const lines = fixOf(finding)
    .split('\n')
    .map((line) => sanitizeText(line, Infinity));
  const commands = lines.flatMap(findCommands).map(({ text }) => text);
  return { finding, text: lines.join('\n'), commands, offers: listFixOffers(finding, model) };
}

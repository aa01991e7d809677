/** Draws a rehearsal's tables as they fill in, and then its verdict and its problems. */
import type { ReportDocument } from '../../drills/report/document.ts';
import { buildDrillDocument } from '../../drills/report/drill-document.ts';
import { buildRehearsalDocument, buildTrialSections } from '../../drills/report/rehearsal-document.ts';
import { titleSpans } from '../../text/spans.ts';
import { useFrameInside } from '../components/Frame.tsx';
import { ScrollView } from '../components/ScrollView.tsx';
import { drawDocument } from '../drills/draw-document.ts';
import type { RehearsalRun } from './rehearsal-run.ts';

function buildDocument({ report, error, step, trials, stage }: RehearsalRun): ReportDocument {
  if (report?.rehearsal && error === null) return buildRehearsalDocument(report, report.rehearsal, 'screen');

  const sections = buildTrialSections({ trials, idPrefix: null, remarks: [] }, 'screen', {
    hasEnded: stage === 'ended',
  });
  if (error !== null) return [[{ kind: 'paragraph', text: error, mark: 'failed' }], ...sections];
  if (report !== null) return [...buildDrillDocument(report, 'screen'), ...sections];
  return [[{ kind: 'paragraph', text: step.trim() }], ...sections];
}

export function RehearsalPage({ run, top }: { readonly run: RehearsalRun; readonly top: number }) {
  const { columns } = useFrameInside();
  const sections = drawDocument(buildDocument(run), columns);
  const lines = sections.flatMap((section, index) => (index === 0 ? section : [[], ...section]));
  const progress = run.stage !== 'ended' && run.total > 0 ? [`${run.trials.length} of ${run.total} trials`] : [];
  return <ScrollView title={titleSpans('Rehearsal', run.client, ...progress)} lines={lines} position={{ top }} />;
}

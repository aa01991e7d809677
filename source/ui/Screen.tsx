/** The whole screen, as a tree. It has no state: the same model always gives the same frame. */

import { Box, type DOMElement } from 'ink';
import { useRef } from 'react';
import { containError } from '../base/internal-errors.ts';
import type { Spans } from '../text/spans.ts';
import { actionRunStatus } from './actions/state-actions.ts';
import { Area, type AreaSize, FrameStyleContext, ThemeContext, useArea } from './components/Area.tsx';
import { Boundary } from './components/Boundary.tsx';
import { Canvas } from './components/Canvas.tsx';
import { useKeyLayout } from './components/key-layout.ts';
import { Line } from './components/Line.tsx';
import { findMouseTarget } from './components/MouseArea.tsx';
import { StatusLines } from './components/Rows.tsx';
import { drillRunStatus } from './drills/state-drills.ts';
import { listNotices } from './frame/activity-header.ts';
import {
  listErrorNotices,
  UndrawnBody,
  UndrawnDialog,
  UndrawnHeader,
  UndrawnLine,
  UndrawnPage,
} from './frame/Failures.tsx';
import { Footer } from './frame/Footer.tsx';
import { Header, listReasonLines, listStartLines, listVerdictReasons, selectHeaderStatus } from './frame/Header.tsx';
import type { LazyUiParts, ScreenModel } from './frame/screen.ts';
import { splitLayers, topologyPane } from './layers.ts';
import { frameStyleFor, isTooSmall, minTerminalSize, type PaneSlot } from './overview/layout.ts';
import { PaneGrid } from './overview/PaneGrid.tsx';
import { panesInStack } from './overview/panes.ts';
import { TablePane } from './overview/TablePane.tsx';
import { type OverviewProps, useOverview } from './overview/use-overview.ts';
import { isChangingStack } from './state.ts';

type ModelProps = { readonly model: ScreenModel };

/** A draft is not sent to the terminal. It only updates the layout that the next key needs. */
export function Screen({ model, isDraft = false }: ModelProps & { readonly isDraft?: boolean }) {
  const { columns, rows, theme, internalErrors = [] } = model;
  return (
    <ThemeContext value={theme}>
      <FrameStyleContext value={frameStyleFor(model)}>
        <Canvas columns={columns} lines={rows} isDraft={isDraft}>
          {!isTooSmall(model) && (
            <Boundary task="draw the header" fallback={<UndrawnHeader />}>
              <ModelHeader model={model} />
            </Boundary>
          )}
          <Boundary task="draw the overview" fallback={<UndrawnBody errors={internalErrors} />}>
            <Body model={model} />
          </Boundary>
        </Canvas>
      </FrameStyleContext>
    </ThemeContext>
  );
}

/** A component of its own, so that `Boundary` also catches an error in `selectHeaderStatus`. */
const ModelHeader = ({ model }: ModelProps) => <Header view={model.view} {...selectHeaderStatus(model)} />;

function Body({ model }: ModelProps) {
  const { shown, other } = panesInStack(model.view, model.state.pane);
  useKeyLayout({ panes: shown.map(({ id }) => id), otherPanes: other.map(({ id }) => id) });
  return isTooSmall(model) ? <TooSmallNotice model={model} /> : <MainLayout model={model} />;
}

function MainLayout({ model }: ModelProps) {
  const { columns, rows, view, layerViews } = model;
  const { page, dialog, pageState } = splitLayers(model.state);
  const pageModel = { ...model, state: pageState };
  // Pages and dialogs are loaded on first use. Until then, the overview is shown in their place.
  const showsPage = layerViews !== null && (page !== undefined || pageState.pane === topologyPane);
  const { above, below } = placeStatusLines(model, showsPage);
  const headerAndFooterLines = 2;
  const panes: AreaSize = { columns, lines: rows - headerAndFooterLines - above.length };
  const body: AreaSize = { columns, lines: panes.lines - below.length };
  const overview = useOverview(pageModel, panes, !showsPage);
  // The footer's hints depend on the selected row, which is a row of the overview or a node of the topology.
  const rowKeys = page ? [] : (overview?.keyLayout.keys ?? layerViews?.listNodeKeys(view) ?? []);

  // The element that receives the mouse: the open dialog, or else the page or overview.
  const mouseRoot = useRef<DOMElement>(null);
  useKeyLayout({
    mouseTargetAt: (row, column) => mouseRoot.current && findMouseTarget(mouseRoot.current, row, column),
  });

  return (
    <>
      <StatusLines lines={above} />
      <Area {...body}>
        <Box ref={dialog ? null : mouseRoot} flexDirection="column" flexBasis={0} flexGrow={1} overflowY="hidden">
          {overview && <Overview {...overview} LogPane={model.LogPane} />}
          {showsPage && (
            <Boundary task="draw the page" fallback={<UndrawnPage />}>
              <layerViews.OpenPage layer={page} model={pageModel} />
            </Boundary>
          )}
        </Box>
        {dialog && layerViews && (
          <Box ref={mouseRoot} flexDirection="column" flexShrink={0}>
            <Boundary task="draw the dialog" fallback={<UndrawnDialog />}>
              <layerViews.OpenDialog layer={dialog} model={model} />
            </Boundary>
          </Box>
        )}
      </Area>
      <StatusLines lines={below} />
      <Boundary task="draw the footer" fallback={<UndrawnLine subject="the list of keys" />}>
        <Footer view={view} state={model.state} actions={model.actions} start={model.start ?? null} rowKeys={rowKeys} />
      </Boundary>
    </>
  );
}

/**
 * Places the internal errors, the notices, and the verdict's first reason or the step of a start. A page has them all
 * below the header. The overview keeps exactly one line there, so that they never move its panes. What does not fit
 * that line covers the panes' last rows, above the footer.
 */
function placeStatusLines(model: ScreenModel, showsPage: boolean): Record<'above' | 'below', readonly Spans[]> {
  const { columns, view, now, start, internalErrors = [] } = model;
  // An error that is shown as the reason for the verdict needs no notice.
  const [reason] = view === null || internalErrors.length === 0 ? [] : listVerdictReasons(view, now);
  const errors = internalErrors.filter((error) => error !== reason?.text);
  const notices = [
    ...listErrorNotices(errors, columns),
    ...(containError('draw the notices', () => listNotices(model)) ?? []),
  ];
  const listVerdictLines = () => (start ? listStartLines(start) : listReasonLines(view, columns, 1, now));
  const verdictLines = containError("draw the verdict's reasons", listVerdictLines) ?? [];

  const all = [...notices, ...verdictLines];
  if (showsPage || all.length === 1) return { above: all, below: [] };
  return { above: [verdictLines[0] ?? []], below: [...notices, ...verdictLines.slice(1)] };
}

function Overview({ bands, panes, log, keyLayout, LogPane }: OverviewProps & Pick<LazyUiParts, 'LogPane'>) {
  useKeyLayout(keyLayout);
  const draw = (slot: PaneSlot) => {
    const table = panes.get(slot);
    return table === undefined ? LogPane && <LogPane {...log} /> : <TablePane {...table} />;
  };
  return <PaneGrid bands={bands} draw={draw} />;
}

function TooSmallNotice({ model }: ModelProps) {
  const drill = drillRunStatus(model.drills?.progress ?? null);
  const action = actionRunStatus(model.actions?.progress ?? null);
  const advice = isChangingStack({ drill, action })
    ? 'resize it; Ctrl+C aborts the run'
    : 'resize it or press q to quit';
  const { columns, lines } = useArea();
  return (
    <Box flexDirection="column" flexGrow={1} alignItems="center" justifyContent="center">
      <Line>{`paws-top requires ${minTerminalSize.columns}×${minTerminalSize.rows}`}</Line>
      <Line>{`this terminal is ${columns}×${lines}`}</Line>
      <Line>{advice}</Line>
    </Box>
  );
}

/** The whole screen, as a tree. It has no state: the same model always gives the same frame. */

import { Box, type DOMElement } from 'ink';
import { useRef } from 'react';
import { actionRunStatus } from './actions/state-actions.ts';
import { Area, type AreaSize, FrameStyleContext, ThemeContext, useArea } from './components/Area.tsx';
import { Canvas } from './components/Canvas.tsx';
import { useKeyLayout } from './components/key-layout.ts';
import { Line } from './components/Line.tsx';
import { findMouseTarget } from './components/MouseArea.tsx';
import { StatusLines } from './components/Rows.tsx';
import { drillRunStatus } from './drills/state-drills.ts';
import { listNotices } from './frame/activity-header.ts';
import { Footer } from './frame/Footer.tsx';
import { Header, listReasonLines, selectHeaderStatus } from './frame/Header.tsx';
import type { LazyUiParts, ScreenModel } from './frame/screen.ts';
import { splitLayers, topologyPane } from './layers.ts';
import { frameStyleFor, isTooSmall, minTerminalSize } from './overview/layout.ts';
import { PaneGrid } from './overview/PaneGrid.tsx';
import { panesInStack } from './overview/panes.ts';
import { TablePane } from './overview/TablePane.tsx';
import { type OverviewProps, useOverview } from './overview/use-overview.ts';
import { isChangingStack } from './state.ts';

type ModelProps = { readonly model: ScreenModel };

export function Screen({ model, isDraft = false }: ModelProps & { readonly isDraft?: boolean }) {
  const { columns, rows, theme, view, state } = model;
  const { shown, other } = panesInStack(view, state.pane);
  useKeyLayout({ panes: shown.map(({ id }) => id), otherPanes: other.map(({ id }) => id) });
  return (
    <ThemeContext value={theme}>
      <FrameStyleContext value={frameStyleFor(model)}>
        <Canvas columns={columns} lines={rows} isDraft={isDraft}>
          {isTooSmall(model) ? <TooSmallNotice model={model} /> : <MainLayout model={model} />}
        </Canvas>
      </FrameStyleContext>
    </ThemeContext>
  );
}

function MainLayout({ model }: ModelProps) {
  const { columns, rows, view, now, layerViews } = model;
  const notices = [...listNotices(model), ...listReasonLines(view, columns, rows >= 50 ? 3 : 1, now)];
  const body: AreaSize = { columns, lines: rows - 2 - notices.length };
  const { page, dialog, pageState } = splitLayers(model.state);
  const pageModel = { ...model, state: pageState };
  // Pages and dialogs are loaded on first use. Until then, the overview is shown in their place.
  const showsPage = layerViews !== null && (page !== undefined || pageState.pane === topologyPane);
  const overview = useOverview(pageModel, body, !showsPage);
  const rowKeys = page ? [] : (overview?.keyLayout.keys ?? layerViews?.listNodeKeys(view) ?? []);

  // An open dialog takes the mouse from what is beneath it.
  const mouseRoot = useRef<DOMElement>(null);
  useKeyLayout({
    mouseTargetAt: (row, column) => mouseRoot.current && findMouseTarget(mouseRoot.current, row, column),
  });

  return (
    <>
      <Header view={view} {...selectHeaderStatus(model)} />
      <StatusLines lines={notices} />
      <Area {...body}>
        <Box ref={dialog ? null : mouseRoot} flexDirection="column" flexBasis={0} flexGrow={1} overflowY="hidden">
          {overview && <Overview {...overview} LogPane={model.LogPane} />}
          {showsPage && <layerViews.OpenPage layer={page} model={pageModel} />}
        </Box>
        {dialog && layerViews && (
          <Box ref={mouseRoot} flexDirection="column" flexShrink={0}>
            <layerViews.OpenDialog layer={dialog} model={model} />
          </Box>
        )}
      </Area>
      <Footer view={view} state={model.state} actions={model.actions} rowKeys={rowKeys} />
    </>
  );
}

/** A pane that the stack lacks, or that got no room, is not rendered. The rest are the proxies and plain PostgreSQL. */
function Overview({ bands, panes, log, keyLayout, LogPane }: OverviewProps & Pick<LazyUiParts, 'LogPane'>) {
  const { containers, etcd, patroni, redis: redisAndSentinel, errors, statements, clients, timeline, ...rest } = panes;
  useKeyLayout(keyLayout);
  return (
    <PaneGrid bands={bands}>
      {containers && <TablePane {...containers} />}
      {etcd && <TablePane {...etcd} />}
      {patroni && <TablePane {...patroni} />}
      {redisAndSentinel && <TablePane {...redisAndSentinel} />}
      {Object.values(rest).map((pane) => (
        <TablePane key={pane.id} {...pane} />
      ))}
      {LogPane && <LogPane id="log" {...log} />}
      {errors && <TablePane {...errors} />}
      {statements && <TablePane {...statements} />}
      {clients && <TablePane {...clients} />}
      {timeline && <TablePane {...timeline} />}
    </PaneGrid>
  );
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

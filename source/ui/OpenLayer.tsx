/** The component of each kind of layer. This file is loaded when the first layer opens. */

import type { ReactNode } from 'react';
import type { DialogName } from '../keys/types.ts';
import { ActionInputDialog, ActionProgressDialog, ConfirmActionDialog } from './actions/ActionDialogs.tsx';
import { ActionMenu } from './actions/ActionMenu.tsx';
import { ConnectionStringsMenu, PasswordDialog } from './connections/ConnectionDialogs.tsx';
import { ProjectCommandDialog } from './connections/project-commands.tsx';
import { DetailPage } from './detail/DetailPage.tsx';
import { DoctorPage } from './doctor/DoctorPage.tsx';
import { ConfirmDrillDialog, HealDialog, LeaveDialog } from './drills/DrillDialogs.tsx';
import { DrillMenu } from './drills/DrillMenu.tsx';
import { DrillPage } from './drills/DrillPage.tsx';
import { EventsPage } from './events/EventsPage.tsx';
import { FindingPage } from './findings/FindingPage.tsx';
import { pendingQuitMessage } from './frame/activity-header.ts';
import type { LayerProps, LayerViews, ScreenModel } from './frame/screen.ts';
import type { DialogLayer, PageLayer } from './layers.ts';
import { isActivityPane } from './overview/panes.ts';
import { CommandPalette, SortMenu } from './palette/CommandPalette.tsx';
import { HelpPage } from './palette/HelpPage.tsx';
import { LegendDialog } from './palette/LegendDialog.tsx';
import { ActivityDetails, SessionDetails, SessionsPage } from './sessions/SessionsPage.tsx';
import { listNodeKeys, TopologyPage } from './topology/TopologyPage.tsx';

export const layerViews: LayerViews = { OpenPage, OpenDialog, listNodeKeys };

/** A page takes the place of the overview. Without a layer, it is the topology. */
function OpenPage({ layer, model }: LayerProps<PageLayer | undefined>) {
  const { view, now, state, logs, trace } = model;
  if (layer === undefined) return <TopologyPage model={model} />;
  switch (layer.kind) {
    case 'detail':
      if (isActivityPane(layer.pane)) return <ActivityDetails layer={layer} model={model} />;
      return <DetailPage layer={layer} model={model} />;
    case 'finding':
      return <FindingPage layer={layer} model={model} />;
    case 'events':
      return <EventsPage layer={layer} model={model} />;
    case 'help':
      return <HelpPage layer={layer} view={view} state={state} />;
    case 'drills':
      return <DrillMenu layer={layer} view={view} all={model.drills?.plans(layer.member) ?? null} />;
    case 'drill':
      return <DrillPage layer={layer} model={model} />;
    case 'doctor':
      return <DoctorPage layer={layer} doctor={model.doctor} now={now} />;
    case 'sessions':
      return <SessionsPage layer={layer} sessions={model.sessions ?? null} state={state} />;
    case 'session':
      return <SessionDetails layer={layer} />;
    case 'log':
      return logs && <logs.Page layer={layer} logs={logs.logs} model={model} />;
    default:
      return trace?.renderPage(layer, state.isPaused, view);
  }
}

/** The dialogs that only show something. A key opens one with the intent `{ ui: 'dialog', name }`. */
const namedDialogs: Readonly<Record<DialogName, (top: number, model: ScreenModel) => ReactNode>> = {
  legend: (top) => <LegendDialog top={top} />,
};

/** A dialog or a menu covers the bottom of the page. */
function OpenDialog({ layer, model }: LayerProps<DialogLayer>) {
  const { now, state, drills, actions, logs, trace } = model;
  switch (layer.kind) {
    case 'dialog':
      return namedDialogs[layer.name](layer.top, model);
    case 'actions':
      return <ActionMenu layer={layer} model={model} />;
    case 'action':
      return <ConfirmActionDialog layer={layer} />;
    case 'action-input':
      return <ActionInputDialog {...layer} />;
    case 'action-progress':
      return <ActionProgressDialog progress={actions?.progress ?? null} top={layer.top} now={now} />;
    case 'project-command':
      return <ProjectCommandDialog {...layer} />;
    case 'attach':
      return trace && <trace.Dialog {...layer} />;
    case 'confirm':
      return <ConfirmDrillDialog {...layer} apps={drills?.checkedApps?.() ?? []} />;
    case 'heal':
      return <HealDialog {...layer} drills={drills} now={now} />;
    case 'leave':
      return <LeaveDialog drills={drills} actions={actions} wait={model.isExitPending && pendingQuitMessage(model)} />;
    case 'password':
      return <PasswordDialog {...layer} />;
    case 'palette':
      return <CommandPalette layer={layer} model={model} />;
    case 'connections':
      return <ConnectionStringsMenu layer={layer} connections={model.connections ?? []} />;
    case 'sort':
      return <SortMenu layer={layer} state={state} />;
    case 'log-time':
    case 'log-save':
    case 'log-levels':
    case 'log-services':
      return logs && <logs.Dialog layer={layer} logs={logs.logs} state={state} />;
    default:
      return layer satisfies never;
  }
}

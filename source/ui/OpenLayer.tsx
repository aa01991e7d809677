/** The component of each kind of layer. This file is loaded when the first layer opens. */

import type { ReactNode } from 'react';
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
import type { LayerViews, OpenLayerProps, ScreenModel } from './frame/screen.ts';
import type { DialogLayer, PageLayer } from './layers.ts';
import { isActivityPane } from './overview/panes.ts';
import { CommandPalette, SortMenu } from './palette/CommandPalette.tsx';
import { HelpPage } from './palette/HelpPage.tsx';
import { LegendDialog } from './palette/LegendDialog.tsx';
import { ActivityDetails, SessionDetails, SessionsPage } from './sessions/SessionsPage.tsx';
import { listNodeKeys, TopologyPage } from './topology/TopologyPage.tsx';

export const layerViews: LayerViews = { OpenPage, OpenDialog, listNodeKeys };

/** A page takes the place of the overview. Without a layer, it is the topology. */
function OpenPage({ layer, model }: OpenLayerProps<PageLayer | undefined>) {
  const { view, now, state, actions, drills, doctor, logs, logFeed, trace, sessions = null } = model;
  const shown = { view, state, now };
  if (layer === undefined) return <TopologyPage {...shown} />;
  switch (layer.kind) {
    case 'detail':
      if (isActivityPane(layer.pane))
        return <ActivityDetails layer={layer} {...shown} sessions={sessions} logFeed={logFeed} />;
      return <DetailPage layer={layer} {...shown} description={model.description} />;
    case 'finding':
      return (
        <FindingPage
          layer={layer}
          {...shown}
          actions={actions}
          drills={drills}
          projectCommands={model.projectCommands ?? []}
        />
      );
    case 'events':
      return <EventsPage layer={layer} {...shown} doctor={doctor} />;
    case 'help':
      return <HelpPage layer={layer} view={view} state={state} />;
    case 'drills':
      return <DrillMenu layer={layer} view={view} all={drills?.plans(layer.member) ?? null} />;
    case 'drill': {
      const report = drills?.progress ? drills.progress.report : (model.recordedDrillReport?.() ?? null);
      return <DrillPage layer={layer} {...shown} progress={drills?.progress ?? null} report={report} />;
    }
    case 'doctor':
      return <DoctorPage layer={layer} doctor={doctor} now={now} />;
    case 'sessions':
      return <SessionsPage layer={layer} sessions={sessions} state={state} />;
    case 'session':
      return <SessionDetails layer={layer} />;
    case 'log':
    case 'log-entry':
      return logs && <logs.Page layer={layer} {...shown} now={model.clock ?? now} logs={logs.logs} />;
    default:
      return trace?.renderPage(layer, state.isPaused);
  }
}

/** The dialogs that only show something. A key opens one with the intent `{ ui: 'dialog', name }`. */
export const namedDialogs: Readonly<Record<string, (top: number, model: ScreenModel) => ReactNode>> = {
  legend: (top) => <LegendDialog top={top} />,
};

/** A dialog or a menu covers the bottom of the page. */
function OpenDialog({ layer, model }: OpenLayerProps<DialogLayer>) {
  const { view, now, state, drills, actions, logs, trace, projectCommands = [] } = model;
  const menuModel = { view, state, actions, drills, trace, projectCommands };
  switch (layer.kind) {
    case 'dialog':
      return namedDialogs[layer.name]?.(layer.top, model);
    case 'actions':
      return <ActionMenu layer={layer} {...menuModel} />;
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
      return <CommandPalette layer={layer} {...menuModel} />;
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

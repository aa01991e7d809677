import { drawActionDialog, drawActionInputDialog } from '../actions/action-dialog.ts';
import { drawActionMenu } from '../actions/action-menu.ts';
import { drawActionProgress } from '../actions/action-progress.ts';
import { closeTopActionLayers } from '../actions/state-actions.ts';
import { drawConnectionStringsMenu } from '../connections/connections.ts';
import { drawProjectCommandDialog } from '../connections/project-commands.ts';
import { drawDetailScreen } from '../detail/detail.ts';
import { drawDoctorScreen } from '../doctor/doctor.ts';
import { drawDrillMenu } from '../drills/drill-menu.ts';
import { drawDrillScreen } from '../drills/drill-screen.ts';
import { drawEventsScreen } from '../events/events.ts';
import { drawFindingScreen } from '../findings/findings.ts';
import { closeTopLayer, type Layer, type ScreenLayout, topologyPane, type UiState } from '../layers.ts';
import { drawOverview } from '../overview/overview.ts';
import { isActivityPane } from '../overview/panes.ts';
import { drawHelpScreen } from '../palette/help.ts';
import { drawCommandPalette, drawSortMenu } from '../palette/menu.ts';
import { drawActivityDetails, drawSessionDetails, drawSessionsScreen } from '../sessions/sessions.ts';
import { drawTopologyScreen } from '../topology/topology.ts';
import { drawDialog } from './dialogs.ts';
import type { Panel } from './panel.ts';
import type { AreaSize, Menu, RenderedScreen, ScreenModel } from './screen.ts';

/** Draws the top layer, together with the part of the lower layers that it leaves visible. */
export function drawLayers(model: ScreenModel, body: AreaSize): RenderedScreen {
  const top = model.state.layers.at(-1);
  const below = closeTopLayer(model.state);
  const maxLines = body.lines - 2;
  /** Draws the screen without the top layer. This is also shown while the code for the log view is loading. */
  const drawBeneath = () => drawLayers({ ...model, state: below }, body);

  /**
   * Draws a dialog or menu over the bottom of the screen for `state`, which then ignores the mouse. `overrides` tells
   * the key handlers about the dialog. There, `lines` is a count: of a menu's choices, or of the lines to scroll.
   */
  const drawOver = (
    state: UiState,
    lines: readonly string[],
    overrides: Partial<ScreenLayout> = {},
    choiceAt: Menu['choiceAt'] = () => null,
  ): RenderedScreen => {
    const under = drawLayers({ ...model, state }, body);
    const firstRow = body.lines - lines.length;
    const mouseTargetAt: ScreenLayout['mouseTargetAt'] = (row) =>
      row < firstRow ? null : { pane: null, index: choiceAt(row - firstRow) };
    return {
      lines: [...under.lines.slice(0, firstRow), ...lines],
      layout: { ...under.layout, ...overrides, mouseTargetAt },
    };
  };

  const drawMenuOver = (menu: Menu): RenderedScreen =>
    drawOver(below, menu.lines, { lines: menu.choices }, menu.choiceAt);
  const drawPanelOver = ({ lines, lineCount, page }: Panel) => drawOver(below, lines, { lines: lineCount, page });

  switch (top?.kind) {
    case undefined:
      return model.state.pane === topologyPane ? drawTopologyScreen(model, body) : drawOverview(model, body);
    case 'detail':
      return (isActivityPane(top.pane) ? drawActivityDetails : drawDetailScreen)(top, model, body);
    case 'finding':
      return drawFindingScreen(top, model, body);
    case 'events':
      return drawEventsScreen(top, model, body);
    case 'help':
      return drawHelpScreen(top, model, body);
    case 'drills':
      return drawDrillMenu(top, model, body);
    case 'drill':
      return drawDrillScreen(top, model, body);
    case 'doctor':
      return drawDoctorScreen(top, model, body);
    case 'sessions':
      return drawSessionsScreen(top, model, body);
    case 'session':
      return drawSessionDetails(top, model, body);
    case 'trace':
    case 'trace-row':
    case 'trace-cut':
    case 'rehearsal':
      return model.trace?.draw(top, model, body) ?? drawBeneath();
    case 'actions': {
      const { lines, choices, choiceAt, entries } = drawActionMenu(top, model, Math.min(maxLines, maxMenuLines));
      return drawOver(closeTopActionLayers(model.state), lines, { lines: choices, menuEntries: entries }, choiceAt);
    }
    case 'action-input':
    case 'action':
    case 'action-progress': {
      const { lines, lineCount, page, choiceAt } = drawActionLayer(top, model, body.lines);
      return drawOver(closeTopActionLayers(model.state), lines, { lines: lineCount, page }, choiceAt);
    }
    case 'project-command':
      return drawPanelOver(drawProjectCommandDialog(top, model, body.lines));
    case 'attach':
      return model.trace ? drawPanelOver(model.trace.drawDialog(top, model, body.lines)) : drawBeneath();
    case 'log':
      // Logs always use the real clock, even when they are opened at a past moment.
      return model.logs?.screen(top, { ...model, now: model.clock ?? model.now }, body) ?? drawBeneath();
    case 'confirm':
    case 'heal':
    case 'leave':
    case 'log-time':
    case 'log-save':
    case 'password':
      return drawOver(below, drawDialog(top, model, body.lines));
    case 'palette': {
      const { lines, choices, choiceAt, commands } = drawCommandPalette(top, model, maxLines);
      return drawOver(below, lines, { lines: choices, commands }, choiceAt);
    }
    case 'connections':
      return drawMenuOver(drawConnectionStringsMenu(top, model, maxLines));
    case 'sort':
      return drawMenuOver(drawSortMenu(top, drawBeneath().layout.sortable, model, maxLines));
    case 'log-levels':
    case 'log-services': {
      const menu = model.logs?.menu(top, model, maxLines);
      return menu === undefined ? drawBeneath() : drawMenuOver(menu);
    }
    default:
      return top satisfies never;
  }
}

function drawActionLayer(
  layer: Extract<Layer, { kind: 'action' | 'action-input' | 'action-progress' }>,
  model: ScreenModel,
  lines: number,
): Panel {
  if (layer.kind === 'action') return drawActionDialog(layer, model, lines);
  if (layer.kind === 'action-input') return drawActionInputDialog(layer, model, lines);
  return drawActionProgress(layer, model, lines);
}

/** Maximum height of the actions menu, so that the stack stays visible above it. */
const maxMenuLines = 22;

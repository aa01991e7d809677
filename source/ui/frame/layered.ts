import { actionDialog, actionInputDialog } from '../actions/action-dialog.ts';
import { progressPanel } from '../actions/action-progress.ts';
import { actionsMenu, offersIn } from '../actions/actions.ts';
import { beneathActions } from '../actions/state-actions.ts';
import { connectionsMenu } from '../connections/connections.ts';
import { detailScreen } from '../detail/detail.ts';
import { doctorScreen } from '../doctor/doctor.ts';
import { drillScreen } from '../drills/drill.ts';
import { drillsScreen } from '../drills/drills.ts';
import { eventsScreen } from '../events/events.ts';
import { closeTop, type ScreenLayout, type UiState } from '../layers.ts';
import { drawOverview } from '../overview/overview.ts';
import { helpScreen } from '../palette/help.ts';
import { paletteMenu, sortMenu } from '../palette/menu.ts';
import { sessionScreen, sessionsScreen } from '../sessions/sessions.ts';
import { dialogLines } from './dialogs.ts';
import type { Menu } from './menu.ts';
import type { RenderedScreen, ScreenArea, ScreenModel } from './screen.ts';

/** Draws the top layer, together with the part of the lower layers that it leaves visible. */
export function drawLayers(model: ScreenModel, body: ScreenArea): RenderedScreen {
  const top = model.state.layers.at(-1);
  const below = closeTop(model.state);
  const maxLines = body.lines - 2;
  /** Draws the layer below. Also the fallback for a log whose code is not loaded yet. */
  const beneath = () => drawLayers({ ...model, state: below }, body);
  /** Draws a dialog or menu over the bottom of the underlying screen, which then ignores the mouse. */
  const over = (
    state: UiState,
    lines: readonly string[],
    overrides: Partial<ScreenLayout> = {},
    choiceAt: Menu['choiceAt'] = () => null,
  ): RenderedScreen => {
    const under = drawLayers({ ...model, state }, body);
    const first = body.lines - lines.length;
    const spotAt: ScreenLayout['spotAt'] = (row) => (row < first ? null : { pane: null, index: choiceAt(row - first) });
    return { lines: [...under.lines.slice(0, first), ...lines], shown: { ...under.shown, ...overrides, spotAt } };
  };
  switch (top?.kind) {
    case undefined:
      return drawOverview(model, body);
    case 'detail':
      return detailScreen(top, model, body);
    case 'events':
      return eventsScreen(top, model, body);
    case 'help':
      return helpScreen(top, model, body);
    case 'drills':
      return drillsScreen(top, model, body);
    case 'drill':
      return drillScreen(top, model, body);
    case 'doctor':
      return doctorScreen(top, model, body);
    case 'sessions':
      return sessionsScreen(top, model, body);
    case 'session':
      return sessionScreen(top, model, body);
    case 'actions': {
      const offers = offersIn(top, model);
      const menu = actionsMenu(top, offers, model, Math.min(maxLines, maxMenuLines));
      return over(beneathActions(model.state), menu.lines, { lines: menu.choices, offers }, menu.choiceAt);
    }
    case 'action-input':
    case 'action':
    case 'action-progress': {
      const panel =
        top.kind === 'action'
          ? actionDialog(top, model, body.lines)
          : top.kind === 'action-input'
            ? actionInputDialog(top, model, body.lines)
            : progressPanel(top, model, body.lines);
      return over(beneathActions(model.state), panel.lines, { lines: panel.all, page: panel.page }, panel.choiceAt);
    }
    case 'log':
      // Logs always use the real clock, even when they are opened at a past moment.
      return model.logs?.screen(top, { ...model, now: model.clock ?? model.now }, body) ?? beneath();
    case 'confirm':
    case 'heal':
    case 'leave':
    case 'log-time':
    case 'log-save':
      return over(below, dialogLines(top, model, body.lines));
    case 'palette': {
      const { lines, choices, choiceAt, commands } = paletteMenu(top, model, maxLines);
      return over(below, lines, { lines: choices, commands }, choiceAt);
    }
    case 'connections':
    case 'sort':
    case 'log-levels':
    case 'log-services': {
      const menu =
        top.kind === 'connections'
          ? connectionsMenu(top, model, maxLines)
          : top.kind === 'sort'
            ? sortMenu(top, beneath().shown.sortable, model, maxLines)
            : model.logs?.menu(top, model, maxLines);
      return menu === undefined ? beneath() : over(below, menu.lines, { lines: menu.choices }, menu.choiceAt);
    }
    default:
      return top satisfies never;
  }
}

/** Maximum height of the actions menu, so that the stack stays visible above it. */
const maxMenuLines = 22;

import { actionDialog, askDialog } from '../actions/action-dialog.ts';
import { progressPanel } from '../actions/action-progress.ts';
import { actionsMenu, offersIn } from '../actions/actions.ts';
import { beneathActions } from '../actions/state-actions.ts';
import { connectionsMenu } from '../connections/connections.ts';
import { detailScreen } from '../detail/detail.ts';
import { doctorScreen } from '../doctor/doctor.ts';
import { drillScreen } from '../drills/drill.ts';
import { drillsScreen } from '../drills/drills.ts';
import { eventsScreen } from '../events/events.ts';
import { closeTop, type Shown, type UiState } from '../layers.ts';
import { overview } from '../overview/overview.ts';
import { helpScreen } from '../palette/help.ts';
import { paletteMenu, sortMenu } from '../palette/menu.ts';
import { sessionScreen, sessionsScreen } from '../sessions/sessions.ts';
import { dialogLines } from './dialogs.ts';
import type { Menu } from './menu.ts';
import type { Body, Drawn, Model } from './screen.ts';

/** What lies on top, and what of the rest it leaves in sight. */
export function bodyOf(model: Model, body: Body): Drawn {
  const top = model.state.layers.at(-1);
  const below = closeTop(model.state);
  const room = body.lines - 2;
  /** What it lies over; also in place of a log that nothing is loaded for. */
  const beneath = () => bodyOf({ ...model, state: below }, body);
  /** What asks something lies over the bottom of what it was opened on, of which the mouse then means nothing. */
  const over = (
    state: UiState,
    lines: readonly string[],
    known: Partial<Shown> = {},
    choiceAt: Menu['choiceAt'] = () => null,
  ): Drawn => {
    const under = bodyOf({ ...model, state }, body);
    const first = body.lines - lines.length;
    const spotAt: Shown['spotAt'] = (row) => (row < first ? null : { pane: null, index: choiceAt(row - first) });
    return { lines: [...under.lines.slice(0, first), ...lines], shown: { ...under.shown, ...known, spotAt } };
  };
  switch (top?.kind) {
    case undefined:
      return overview(model, body);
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
      const menu = actionsMenu(top, offers, model, Math.min(room, mostMenu));
      return over(beneathActions(model.state), menu.lines, { lines: menu.choices, offers }, menu.choiceAt);
    }
    case 'action-ask':
    case 'action':
    case 'action-progress': {
      const panel =
        top.kind === 'action'
          ? actionDialog(top, model, body.lines)
          : top.kind === 'action-ask'
            ? askDialog(top, model, body.lines)
            : progressPanel(top, model, body.lines);
      return over(beneathActions(model.state), panel.lines, { lines: panel.all, page: panel.page }, panel.choiceAt);
    }
    case 'log':
      // Logs are those of now, also where they are opened at the moment that shows.
      return model.logs?.screen(top, { ...model, now: model.clock ?? model.now }, body) ?? beneath();
    case 'confirm':
    case 'heal':
    case 'leave':
    case 'log-time':
    case 'log-save':
      return over(below, dialogLines(top, model, body.lines));
    case 'palette': {
      const { lines, choices, choiceAt, commands } = paletteMenu(top, model, room);
      return over(below, lines, { lines: choices, commands }, choiceAt);
    }
    case 'connections':
    case 'sort':
    case 'log-levels':
    case 'log-services': {
      const menu =
        top.kind === 'connections'
          ? connectionsMenu(top, model, room)
          : top.kind === 'sort'
            ? sortMenu(top, beneath().shown.sortable, model, room)
            : model.logs?.menu(top, model, room);
      return menu === undefined ? beneath() : over(below, menu.lines, { lines: menu.choices }, menu.choiceAt);
    }
    default:
      return top satisfies never;
  }
}

/** Lines of a menu of actions: over it the stack stays in sight. */
const mostMenu = 22;

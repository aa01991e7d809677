import { toProblem } from '../../base/errors.ts';
import type { KeyIntent } from '../../keys/types.ts';
import type {
  ConnectionString,
  ConnectionStringSource,
  ConsoleFinder,
  ConsoleKind,
  FoundConsole,
} from '../../systems/contract/actions/console-types.ts';
import type { ActionTarget } from '../../systems/contract/actions/types.ts';
import { canActOnRow } from '../actions/state-actions.ts';
import { selectedPaneAndKey, selectedTarget } from '../detail/targets.ts';
import type { Feature, FeatureContext, FeatureEffects } from '../feature.ts';
import { closeTopLayer, splitLayers, toggleLayer, type UiState } from '../layers.ts';
import {
  finishLoadingConnectionStrings,
  showCopyResult,
  withoutStatusMessage,
  withStatusMessage,
} from './state-connections.ts';
import type { HandoverSession } from './terminal-handover.ts';

const canBrowse = ({ replay, isByAddress }: UiState): boolean => !replay && !isByAddress;

/**
 * Opens consoles and runs the project file's commands, both of which temporarily take over the terminal. Also lists
 * connection strings, and opens a service in the browser.
 */
export const connectionsFeature: Feature = {
  keys: {
    connections: {
      isAvailable: ({ connections }) => connections,
      reduce: (state) => toggleLayer(state, { kind: 'connections', index: 0, message: null, isLoading: true }),
    },
    copy: {
      isAvailable: ({ connections }) => connections,
      isEnabled: ({ layers }) => layers.at(-1)?.kind === 'connections',
    },
    browse: { isAvailable: canBrowse, isEnabled: (state) => canBrowse(state) && !splitLayers(state).dialog },
    console: { isAvailable: ({ actions }) => actions, isEnabled: canActOnRow },
  },
  scopes: { connections: () => ['dialog', 'list', 'global'], 'project-command': () => ['dialog', 'list', 'global'] },
  createEffects: consoleEffects,
};

/** Side effects of the console and connection string keys. */
function consoleEffects(context: FeatureContext): FeatureEffects {
  const { dependencies, view, state, setState, layout, write, env, handOver } = context;
  const { consoles, connections } = dependencies;

  /** Identifies the request whose console is opening or open; null if there is none. */
  let activeRequest: symbol | null = null;

  const showNote = (text: string): void => setState(withStatusMessage(state(), text));

  const openConsole = async (service: ConsoleFinder, kind: ConsoleKind, subject: ActionTarget): Promise<void> => {
    if (activeRequest !== null) return;

    const request = Symbol();
    activeRequest = request;
    // A built-in console's kind is a string, such as `shell`. Any other kind is a command from the project file.
    const command = typeof kind === 'string' ? null : kind.name;
    setState(command === null ? withoutStatusMessage(state()) : withStatusMessage(state(), `starting ${command} …`));
    const focusAtRequest = identifyFocus(state());
    try {
      const foundConsole = await service.find(kind, subject);
      if (identifyFocus(state()) !== focusAtRequest) {
        if (command !== null) showNote(`${command} was not run, because you opened another view`);
        return;
      }
      await handOver(async (terminal) => {
        const message = await runConsoleInTerminal(foundConsole, terminal);
        if (message !== null) showNote(message);
        else if (command !== null) showNote(`${foundConsole.title} finished`);
        // The user may request the next console while the screen is still being redrawn.
        activeRequest = null;
      });
    } catch (error) {
      showNote(toProblem(error).message);
    } finally {
      if (activeRequest === request) activeRequest = null;
    }
  };

  const refreshConnectionStrings = (service: ConnectionStringSource): void => {
    service.refresh().then(
      () => setState(finishLoadingConnectionStrings(state(), null)),
      (error: unknown) => setState(finishLoadingConnectionStrings(state(), toProblem(error).message)),
    );
  };

  const copy = async ({ title, withPassword, redacted }: ConnectionString): Promise<void> => {
    const { setClipboard } = await import('../logs/log-clipboard.ts');
    await setClipboard(withPassword, env, write);
    const passwordNote = withPassword === redacted ? '' : ', including the password,';
    setState(showCopyResult(state(), `copied ${title}${passwordNote} to the clipboard`));
  };

  const openOnSelectedRow = (service: ConsoleFinder, requested: ConsoleKind): void => {
    const topLayer = state().layers.at(-1);
    // A console opens on the selected row only; marked rows are ignored.
    const subject = selectedTarget(state(), layout(), view());
    const isContainerRow = selectedPaneAndKey(state(), layout())?.pane === 'containers' && topLayer?.kind !== 'log';
    // In the containers pane, the client key opens the cluster's tool, such as patronictl, if the system has one.
    const kind = requested === 'client' && isContainerRow ? 'cluster' : requested;

    if (subject === null) setState(withStatusMessage(state(), 'select a member or container to open a console'));
    else void openConsole(service, kind, subject);
  };

  const performConsoleIntent = (service: ConsoleFinder, intent: KeyIntent): boolean => {
    const topLayer = state().layers.at(-1);
    if (intent.ui === 'accept' && topLayer?.kind === 'project-command') {
      setState(closeTopLayer(state()));
      void openConsole(service, topLayer.command, topLayer.target);
      return true;
    }
    if (intent.ui !== 'console') return false;

    if (intent.of === 'command') setState(askToRun(state(), intent));
    else openOnSelectedRow(service, intent.of);
    return true;
  };

  return {
    perform(intent) {
      if (intent.ui === 'browse') browse(context).then(showNote, (error) => showNote(toProblem(error).message));
      if (consoles !== null && performConsoleIntent(consoles, intent)) return true;
      if (connections === null) return false;

      const topLayer = state().layers.at(-1);
      if (topLayer?.kind !== 'connections') {
        // The reducer opens the dialog; this only refreshes its list.
        if (intent.ui === 'connections') refreshConnectionStrings(connections);
        return false;
      }
      if (intent.ui !== 'accept' && intent.ui !== 'copy') return false;

      const list = connections.list();
      const chosen = list[Math.min(topLayer.index, list.length - 1)];
      if (chosen !== undefined) copy(chosen).catch((error: unknown) => showNote(toProblem(error).message));
      return true;
    },
  };
}

async function browse(context: FeatureContext): Promise<string> {
  const { state, layout, view } = context;
  const target = selectedTarget(state(), layout(), view());
  const row = view()?.report.containers.find(({ name }) => name === target?.container);
  const { browseService } = await import('./browser.ts');
  return browseService(row, context);
}

/** Opens the dialog that confirms a command from the project file, or shows why the command cannot run. */
function askToRun(state: UiState, { command, target }: Extract<KeyIntent, { of: 'command' }>): UiState {
  if (target.container !== null) return toggleLayer(state, { kind: 'project-command', command, target, top: 0 });
  const problem = `cannot run ${command.name}: the service ${command.service} has no container`;
  const isError = true;
  return withStatusMessage(state, `${problem}; start it, or correct the name in the project file`, isError);
}

/** Identifies the keyboard focus. If it changes while a console is being prepared, the console is not opened. */
const identifyFocus = ({ layers, pane, typing }: UiState): string =>
  [pane, typing, ...layers.map(({ kind }) => kind)].join();

/** Runs a console in the terminal. Resolves with a message describing how it ended, or null if it ended normally. */
async function runConsoleInTerminal(
  { title, exitHint, run }: FoundConsole,
  { signal, print, waitForEnter }: HandoverSession,
): Promise<string | null> {
  const hint = exitHint === '' ? '' : `; use ${exitHint} to return to paws-top`;
  print(`\n${title}${hint}\n`);

  const { message, hasUnreadOutput } = await run(signal);
  if (hasUnreadOutput && !signal.aborted) {
    const outcome = message === null ? '' : `${message}. `;
    print(`\n${outcome}Press Enter to return to paws-top `);
    await waitForEnter();
  }
  return message;
}

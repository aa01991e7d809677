import { toProblem } from '../../base/errors.ts';
import type {
  ConnectionString,
  Connections,
  ConsoleKind,
  Consoles,
  FoundConsole,
} from '../../systems/kit/console-types.ts';
import type { Target } from '../../systems/kit/types.ts';
import { isOverRows } from '../actions/state-actions.ts';
import { selectedRowOf, selectedSubject } from '../detail/subject.ts';
import type { Feature, FeatureContext, FeatureEffects } from '../feature.ts';
import { toggleLayer, type UiState } from '../layers.ts';
import { setClipboard } from '../logs/log-clipboard.ts';
import { withConnectionsLoaded, withCopyResult, withNote, withoutNote } from './state-connections.ts';
import type { TerminalSession } from './terminal-handover.ts';

/** Opens consoles, which temporarily take over the terminal, and lists connection strings. */
export const connectionsFeature: Feature = {
  keys: {
    connections: {
      there: ({ connections }) => connections,
      reduce: (state) => toggleLayer(state, { kind: 'connections', index: 0, said: null, looking: true }),
    },
    copy: { there: ({ connections }) => connections, enabled: ({ layers }) => layers.at(-1)?.kind === 'connections' },
    console: { there: ({ actions }) => actions, enabled: isOverRows },
  },
  scopes: {
    connections: () => ['dialog', 'list', 'global'],
  },
  hands: consoleEffects,
};

/** Side effects of the console and connection string keys. */
function consoleEffects(context: FeatureContext): FeatureEffects {
  const { means, view, state, change, shown, write, env, lend } = context;
  const { consoles, connections } = means;

  /** True while a console is opening or open. */
  let busy = false;

  const showNote = (text: string): void => change(withNote(state(), text));

  const open = async (service: Consoles, kind: ConsoleKind, subject: Target): Promise<void> => {
    if (busy) return;
    busy = true;
    change(withoutNote(state()));
    const focusAtRequest = focusIdOf(state());
    try {
      const found = await service.find(kind, subject);
      if (focusIdOf(state()) !== focusAtRequest) return; // the user moved on, so keys typed now are not meant for the console
      await lend(async (terminal) => {
        const message = await runConsoleInTerminal(found, terminal);
        if (message !== null) showNote(message);
        // The user may request the next console while the screen is still being redrawn.
        busy = false;
      });
    } catch (error) {
      showNote(toProblem(error).message);
    } finally {
      busy = false;
    }
  };

  const refresh = (service: Connections): void => {
    service.refresh().then(
      () => change(withConnectionsLoaded(state(), null)),
      (error: unknown) => change(withConnectionsLoaded(state(), toProblem(error).message)),
    );
  };

  const copy = ({ title, secret, shown }: ConnectionString): void => {
    void setClipboard(secret, env, write);
    const passwordNote = secret === shown ? '' : ', including the password,';
    change(withCopyResult(state(), `copied ${title}${passwordNote} to the clipboard`));
  };

  return {
    perform(intent) {
      const top = state().layers.at(-1);
      if (intent.ui === 'console') {
        if (consoles === null) return false;
        // A console opens on the selected row only; marked rows are ignored.
        const subject = selectedSubject(state(), shown(), view());
        const fromContainers = selectedRowOf(state(), shown())?.pane === 'containers' && top?.kind !== 'log';
        const kind = intent.of === 'client' && fromContainers ? 'cluster' : intent.of;
        if (subject === null) change(withNote(state(), 'select a member or container to open a console'));
        else void open(consoles, kind, subject);
        return true;
      }
      if (connections === null) return false;
      // The reducer opens the dialog; this only refreshes its list.
      if (intent.ui === 'connections' && top?.kind !== 'connections') refresh(connections);
      if (top?.kind !== 'connections' || (intent.ui !== 'accept' && intent.ui !== 'copy')) return false;
      const list = connections.list();
      const chosen = list[Math.min(top.index, list.length - 1)];
      if (chosen !== undefined) copy(chosen);
      return true;
    },
  };
}

/** Identifies where the keyboard focus is. A change means that the user moved on after requesting a console. */
const focusIdOf = ({ layers, pane, typing }: UiState): string =>
  [pane, typing, ...layers.map(({ kind }) => kind)].join();

/** Runs a console in the terminal. Resolves with a message describing how it ended, or null if it ended normally. */
async function runConsoleInTerminal(
  { title, leave, run }: FoundConsole,
  { signal, print, entered }: TerminalSession,
): Promise<string | null> {
  print(`\n${title}${leave === '' ? '' : `; use ${leave} to return to paws-top`}\n`);
  const { said, unread } = await run(signal);
  if (unread && !signal.aborted) {
    print(`\n${said === null ? '' : `${said}. `}Press Enter to return to paws-top `);
    await entered();
  }
  return said;
}

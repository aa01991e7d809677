import { toProblem } from '../../base/errors.ts';
import type { Intent } from '../../keys/types.ts';
import type { StackView } from '../../monitor/types.ts';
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
import type { Feature } from '../feature.ts';
import { type ScreenLayout, toggleLayer, type UiState } from '../layers.ts';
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
  hands: ({ means: { consoles, connections }, ...screen }) => {
    const { perform } = consoleEffects({ consoles, connections, ...screen });
    return { perform: (intent) => perform(intent, screen.shown()) };
  },
};

type ConsoleEffectsContext = {
  readonly consoles: Consoles | null;
  readonly connections: Connections | null;
  readonly view: () => StackView | null;
  readonly state: () => UiState;
  readonly change: (next: UiState) => void;
  readonly write: (sequence: string) => void;
  readonly env: Readonly<Record<string, string | undefined>>;
  /** Hands the terminal over while `during` runs, then redraws the whole screen. */
  readonly lend: (during: (turn: TerminalSession) => Promise<void>) => Promise<void>;
};

/** Side effects of the console and connection string keys. */
function consoleEffects(context: ConsoleEffectsContext) {
  const { consoles, connections, view, state, change, write, env, lend } = context;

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
      await lend(async (turn) => {
        const said = await runConsoleInTerminal(found, turn);
        if (said !== null) showNote(said);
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
    const passwordNote = secret === shown ? '' : ', with its password,';
    change(withCopyResult(state(), `copied ${title}${passwordNote} to the terminal's clipboard`));
  };

  return {
    /** Returns true if the intent was handled. */
    perform(intent: Intent, shown: ScreenLayout): boolean {
      const top = state().layers.at(-1);
      if (intent.ui === 'console') {
        if (consoles === null) return false;
        // A console opens on the selected row only; marked rows are ignored.
        const subject = selectedSubject(state(), shown, view());
        const fromContainers = selectedRowOf(state(), shown)?.pane === 'containers' && top?.kind !== 'log';
        const kind = intent.of === 'client' && fromContainers ? 'cluster' : intent.of;
        if (subject === null) change(withNote(state(), 'nothing is selected that a console could be opened in'));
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
  print(`\n${title}${leave === '' ? '' : `; ${leave} returns to paws-top`}\n`);
  const { said, unread } = await run(signal);
  if (unread && !signal.aborted) {
    print(`\n${said === null ? '' : `${said}. `}Enter returns to paws-top `);
    await entered();
  }
  return said;
}

import { toProblem } from '../../base/errors.ts';
import { clip } from '../../base/format.ts';
import type { KeyIntent } from '../../keys/types.ts';
import type { Finding } from '../../model/finding.ts';
import { withStatusMessage } from '../connections/state-connections.ts';
import type { Feature } from '../feature.ts';
import { type Layer, replaceTopLayer, toggleLayer } from '../layers.ts';

/** The layers (pages) on which the key for the finding page works. `undefined` is the overview, with no layer open. */
const openableFrom: readonly (Layer['kind'] | undefined)[] = [undefined, 'detail', 'events', 'sessions', 'finding'];

const fixIntents: readonly KeyIntent['ui'][] = ['finding-act', 'finding-repeat', 'finding-copy'];

const maxMessageColumns = 56;

/** The keys of the finding page, which shows a problem behind the verdict, its cause and its fix. */
export const findingsFeature: Feature = {
  keys: {
    finding: {
      isAvailable: () => true,
      isEnabled: ({ layers }) => openableFrom.includes(layers.at(-1)?.kind),
      reduce: (state) => toggleLayer(state, { kind: 'finding', step: 0, top: 0 }),
    },
    'finding-step': {
      isAvailable: () => true,
      reduce(state, { by }) {
        const layer = state.layers.at(-1);
        return layer?.kind === 'finding' ? replaceTopLayer(state, { ...layer, step: layer.step + by, top: 0 }) : state;
      },
    },
    'finding-act': { isAvailable: ({ actions }) => actions },
    'finding-repeat': { isAvailable: ({ actions }) => actions },
  },
  scopes: { finding: () => ['finding', 'list', 'global'] },
  createEffects(context) {
    const { state, setState, model, env, write } = context;
    let pageModule: typeof import('./FindingPage.tsx') | null = null;

    async function load(): Promise<void> {
      pageModule = await import('./FindingPage.tsx');
    }

    let lastCopied: { readonly fix: string; readonly index: number } | null = null;

    /** Copies one command at a time, because a shell would run the sentences too, and they may name a step in between. */
    async function copy({ text, commands }: { text: string; commands: readonly string[] }): Promise<void> {
      const index = lastCopied?.fix === text && lastCopied.index + 1 < commands.length ? lastCopied.index + 1 : 0;
      lastCopied = { fix: text, index };
      const command = commands[index];
      const { setClipboard } = await import('../logs/log-clipboard.ts');
      await setClipboard(command ?? text, env, write);

      const position = commands.length > 1 ? ` ${index + 1} of ${commands.length} (c for the next)` : '';
      const message =
        command === undefined ? 'copied the fix to the clipboard' : `copied command${position}: ${command}`;
      setState(withStatusMessage(state(), clip(message, maxMessageColumns), false));
    }

    async function repeat(finding: Finding): Promise<void> {
      setState(withStatusMessage(state(), `sending ${finding.failedRequest} …`, false));
      const { repeatFailedRequest } = await import('./repeat-request.ts');
      const result = await repeatFailedRequest(finding, context);
      setState(withStatusMessage(state(), result, false));
    }

    const showError = (error: unknown): void => setState(withStatusMessage(state(), toProblem(error).message, true));

    return {
      load: ({ ui }) => (ui === 'finding' && pageModule === null ? load() : null),
      // Returns false to pass the key on, true if the key was handled, or the fix's intent, which is then dispatched.
      perform({ ui }) {
        const layer = state().layers.at(-1);
        if (pageModule === null || layer?.kind !== 'finding' || !fixIntents.includes(ui)) return false;

        const fix = pageModule.findShownFix(layer, model());
        if (fix === null) return true;
        const intent = fix.offers.find((offer) => ui === 'finding-act' || offer.intent.ui === ui)?.intent;
        if (ui === 'finding-copy') copy(fix).catch(showError);
        else if (intent?.ui === 'finding-repeat') repeat(fix.finding).catch(showError);
        else return intent ?? true;
        return true;
      },
    };
  },
};

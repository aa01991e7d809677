import { showChord } from './chord.ts';
import { mouseHelp } from './mouse.ts';
import { bindingsIn } from './resolve.ts';
import { type Binding, type KeyScope, scopes } from './types.ts';

/** The heading of each scope in the help and the README. */
const scopeTitles: Record<KeyScope, string> = {
  global: 'General',
  list: 'Lists',
  log: 'Logs',
  sessions: 'Sessions',
  dialog: 'Menus and prompts',
  drill: 'Drills',
  past: 'History and replay',
  text: 'Text input',
};

/** Whether a binding applies only when logs are available. */
export const isLogBinding = ({ scope, intent }: Binding): boolean =>
  scope === 'log' || intent.ui.startsWith('log') || intent.ui === 'toggle' || intent.ui === 'all';

/** Groups the bindings that pass `isIncluded` by scope, omitting empty scopes. */
export function keyGroups(
  isIncluded: (binding: Binding) => boolean = () => true,
): readonly { readonly scope: KeyScope; readonly title: string; readonly bindings: readonly Binding[] }[] {
  return scopes
    .map((scope) => ({ scope, title: scopeTitles[scope], bindings: bindingsIn(scope).filter(isIncluded) }))
    .filter((group) => group.bindings.length > 0);
}

/** Formats all chords of a binding for display: `↓ j`. */
export function showChords(binding: Binding, ascii = false): string {
  return binding.chords.map((chord) => showChord(chord, ascii)).join(' ');
}

/** Returns the help entries for the keys available in every stack, followed by those for the mouse. */
const helpGroups = () => [
  ...keyGroups(({ further }) => further !== true).map(({ title, bindings }) => ({
    title,
    deeds: bindings.map((binding) => ({ keys: showChords(binding), help: binding.help })),
  })),
  mouseHelp,
];

/** Formats the key table as Markdown for the documentation. */
export function keysMarkdown(): string {
  const rows = helpGroups().flatMap(({ title, deeds }) =>
    deeds.map(({ keys, help }) => {
      const each = keys.split(' ').map((key) => `\`${key}\``);
      return `| ${title} | ${each.join(' ')} | ${help.replaceAll('|', '\\|')} |`;
    }),
  );
  return ['| context | keys | action |', '| --- | --- | --- |', ...rows, ''].join('\n');
}

/** The key table as plain text, for `paws-top keys`. */
export function keysText(): string {
  const blocks = helpGroups().map(({ title, deeds }) =>
    [title, ...deeds.map(({ keys, help }) => `  ${keys.padEnd(16)}${help}`)].join('\n'),
  );
  return `${blocks.join('\n\n')}\n`;
}

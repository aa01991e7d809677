import { formatChord } from './chord.ts';
import { mouseHelp } from './mouse.ts';
import { bindingsInScope } from './resolve.ts';
import { type KeyBinding, type KeyScope, keyScopes } from './types.ts';

const scopeTitles: Record<KeyScope, string> = {
  global: 'General',
  list: 'Lists',
  log: 'Logs',
  entry: 'Log entry',
  sessions: 'Sessions',
  trace: 'Trace',
  finding: 'Cause and fix',
  dialog: 'Menus and prompts',
  drill: 'Drills',
  past: 'History and replay',
  text: 'Text input',
};

/** Groups the bindings that pass `isIncluded` by scope, omitting empty scopes. */
export function groupBindingsByScope(
  isIncluded: (binding: KeyBinding) => boolean = () => true,
): readonly { readonly scope: KeyScope; readonly title: string; readonly bindings: readonly KeyBinding[] }[] {
  return keyScopes
    .map((scope) => ({ scope, title: scopeTitles[scope], bindings: bindingsInScope(scope).filter(isIncluded) }))
    .filter((group) => group.bindings.length > 0);
}

/** Formats all chords of a binding for display: `↓ j`. */
export function formatBindingKeys(binding: KeyBinding, ascii = false): string {
  return binding.chords.map((chord) => formatChord(chord, ascii)).join(' ');
}

/** Returns the help entries for the keys, followed by those for the mouse. */
const helpGroups = () => [
  ...groupBindingsByScope().map(({ title, bindings }) => ({
    title,
    entries: bindings.map((binding) => ({ keys: formatBindingKeys(binding), help: binding.help })),
  })),
  mouseHelp,
];

export function formatKeysAsMarkdown(): string {
  const rows = helpGroups().flatMap(({ title, entries }) =>
    entries.map(({ keys, help }) => {
      const quotedKeys = keys.split(' ').map((key) => `\`${key}\``);
      return `| ${title} | ${quotedKeys.join(' ')} | ${help.replaceAll('|', '\\|')} |`;
    }),
  );
  return ['| context | keys | action |', '| --- | --- | --- |', ...rows, ''].join('\n');
}

/** The key table as plain text, for `paws-top keys`. */
export function formatKeysAsText(): string {
  const blocks = helpGroups().map(({ title, entries }) =>
    [title, ...entries.map(({ keys, help }) => `  ${keys.padEnd(16)}${help}`)].join('\n'),
  );
  return `${blocks.join('\n\n')}\n`;
}

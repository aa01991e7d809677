import { showChord } from './chord.ts';
import { mouseHelp } from './mouse.ts';
import { bindingsIn } from './resolve.ts';
import { type Binding, type KeyScope, scopes } from './types.ts';

/** The heading of each scope in the help and the README. */
const scopeTitles: Record<KeyScope, string> = {
  global: 'Everywhere',
  list: 'In a list',
  log: 'In logs',
  sessions: 'In the sessions',
  dialog: 'In a menu',
  drill: 'In the drills',
  past: 'In the past',
  text: 'While typing',
};

/** Whether a binding applies only when logs are available. */
export const isLogBinding = ({ scope, intent }: Binding): boolean =>
  scope === 'log' || intent.ui.startsWith('log') || intent.ui === 'toggle' || intent.ui === 'all';

/** Groups the bindings that pass `offered` by scope, omitting empty scopes. */
export function keyGroups(
  offered: (binding: Binding) => boolean = () => true,
): readonly { readonly scope: KeyScope; readonly title: string; readonly bindings: readonly Binding[] }[] {
  return scopes
    .map((scope) => ({ scope, title: scopeTitles[scope], bindings: bindingsIn(scope).filter(offered) }))
    .filter((group) => group.bindings.length > 0);
}

/** Formats all chords of a binding for display: `↓ j`. */
export function showChords(binding: Binding, ascii = false): string {
  return binding.chords.map((chord) => showChord(chord, ascii)).join(' ');
}

/** Returns the help entries for the keys available in every stack, followed by those for the mouse. */
const helpGroups = (): readonly {
  readonly title: string;
  readonly deeds: readonly { readonly keys: string; readonly help: string }[];
}[] => [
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
  return ['| where | keys | what |', '| --- | --- | --- |', ...rows, ''].join('\n');
}

/** The key table as plain text, for `paws-top keys`. */
export function keysText(): string {
  const blocks = helpGroups().map(({ title, deeds }) =>
    [title, ...deeds.map(({ keys, help }) => `  ${keys.padEnd(16)}${help}`)].join('\n'),
  );
  return `${blocks.join('\n\n')}\n`;
}

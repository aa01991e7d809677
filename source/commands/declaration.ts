import { shells } from './completion-scripts.ts';
import { declareCommand, type FlagValues, toggle } from './declare.ts';
import { json } from './flags.ts';

const keysFlags = { markdown: toggle('print a Markdown table'), json };
export type KeysFlags = FlagValues<typeof keysFlags>;

export const keys = declareCommand({
  description: "list the screen's key bindings",
  flags: keysFlags,
  exitCodes: { 0: 'done' },
  examples: ['paws-top keys'],
});

export const completion = declareCommand({
  description: 'print the tab completion script for bash, zsh or fish',
  argsUsage: 'SHELL',
  maxArgs: 1,
  completion: shells,
  flags: {},
  details:
    'With the script loaded, the Tab key completes commands, flags, files, drills, profiles, and the services of the running stack. To load it, add the matching example line to the start-up file of your shell.',
  exitCodes: { 0: 'done' },
  examples: [
    'source <(paws-top completion bash)    # ~/.bashrc',
    'source <(paws-top completion zsh)     # ~/.zshrc, after compinit',
    'paws-top completion fish | source     # ~/.config/fish/config.fish',
  ],
});

export const help = declareCommand({
  description: 'show help for a command, or a page of the manual',
  argsUsage: '[TOPIC]',
  maxArgs: 1,
  completion: 'topic',
  flags: {},
  details:
    'TOPIC is a command, "flags", a page of the manual, or a word to search the manual for. Run "paws-top help manual" to list the pages.',
  exitCodes: { 0: 'done' },
  examples: ['paws-top help drill', 'paws-top help troubleshooting', 'paws-top help sentinel'],
});

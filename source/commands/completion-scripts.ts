import { invalidValueError } from './flags.ts';

export const shells = ['bash', 'zsh', 'fish'] as const;

/** On each Tab, a script calls `paws-top completion -- ARGS…`; the last argument is the one being typed. */
const scripts = {
  bash: `_paws_top() {
  local current=\${COMP_WORDS[COMP_CWORD]} line
  [[ $current == = ]] && current=
  COMPREPLY=()
  while IFS= read -r line; do
    case $line in
      :file) compopt -o default ;;
      :directory) compopt -o dirnames ;;
      *) COMPREPLY+=("\${line%%$'\\t'*}") ;;
    esac
  done < <("\${COMP_WORDS[0]}" completion -- "\${COMP_WORDS[@]:1:COMP_CWORD-1}" "$current" 2>/dev/null)
}
complete -F _paws_top paws-top
`,
  zsh: `#compdef paws-top
_paws_top() {
  local line
  local -a offered
  offered=("\${(@f)$("\${(Q)words[1]}" completion -- "\${(@Q)words[2,CURRENT]}" 2>/dev/null)}")
  compset -P '--*='
  local -a described
  for line in $offered; do
    case $line in
      :file) _files ;;
      :directory) _files -/ ;;
      *) described+=("\${line%%$'\\t'*}:\${line#*$'\\t'}") ;;
    esac
  done
  (( $#described )) && _describe -t paws-top paws-top described
}
if [[ $funcstack[1] == _paws_top ]]; then _paws_top "$@"; else compdef _paws_top paws-top; fi
`,
  fish: `function __paws_top
  set -l words (commandline -opc)
  set -l current (commandline -ct)
  set -l flag (string match -r -- '^--[^=]+=' "$current")
  set -l value (string replace -r -- '^--[^=]+=' '' "$current")
  for line in ($words[1] completion -- $words[2..-1] "$current" 2>/dev/null)
    switch $line
      case :file
        printf "$flag%s\\n" (__fish_complete_path "$value")
      case :directory
        printf "$flag%s\\n" (__fish_complete_directories "$value")
      case '*'
        printf "$flag%s\\n" $line
    end
  end
end
complete -c paws-top -f -a '(__paws_top)'
`,
} as const satisfies Record<(typeof shells)[number], string>;

/** @throws StackError `usage` */
export function completionScript(wanted: string | undefined): string {
  const shell = shells.find((name) => name === wanted);
  if (shell === undefined) throw invalidValueError(`completion requires one of these shells: ${shells.join(', ')}`);
  return scripts[shell];
}

import { posix } from 'node:path';
import { StackError } from '../../base/errors.ts';
import type { ContainerDetails } from '../../platform/container.ts';
import { type Platform, requireCapability } from '../../platform/platform.ts';
import type { MemberFiles, ProgramDefect } from '../../systems/contract/diagnosis/prerequisites.ts';

/** A start script may have extended the server's PATH, so a name is also looked up wherever programs are usually installed. */
const usualFolders =
  '/usr/local/*bin /usr/*bin /usr/*/bin /usr/local/*/bin /usr/lib/postgresql/*/bin /opt/*/bin /opt/*/*/bin /home/*/bin /home/*/.local/bin ~/bin ~/.local/bin';

/**
 * Prints one word for each program, and runs none of them: `usable`, `plain` (it exists, but is not executable), `missing`,
 * or `unknown` if its nearest existing folder may not be searched.
 */
const checkScript = `for folder in ${usualFolders}; do PATH=$PATH:$folder; done
for program; do
  case $program in
    /*)
      folder=\${program%/*}
      while [ -n "$folder" ] && [ ! -e "$folder" ]; do folder=\${folder%/*}; done
      if [ -f "$program" ] && [ -x "$program" ]; then echo usable
      elif [ -e "$program" ]; then echo plain
      elif [ -x "$folder/" ]; then echo missing
      else echo unknown; fi ;;
    *) if command -v "$program" > /dev/null; then echo usable; else echo missing; fi ;;
  esac
done`;

export function openContainerFiles(platform: Platform, { container, workingDirectory }: ContainerDetails): MemberFiles {
  return {
    readCertificates: (path) =>
      requireCapability(platform, 'readFile')(container.id, posix.resolve(workingDirectory || '/', path)),
    async checkPrograms(programs) {
      const argv = ['sh', '-c', checkScript, 'sh', ...programs.map(({ path }) => path)];
      const { exitCode, output } = await requireCapability(platform, 'control').command(container.id, argv);
      const answers = output.trim().split(/\s+/);
      if (exitCode !== 0 || answers.length !== programs.length)
        throw new StackError('rejected', `sh failed in the container: ${output.trim()}`);

      return programs.map(({ isInterpreted }, index): ProgramDefect | 'unknown' | null => {
        if (answers[index] === 'unknown') return 'unknown';
        if (answers[index] === 'missing') return 'does not exist';
        return answers[index] === 'plain' && !isInterpreted ? 'is not executable' : null;
      });
    },
  };
}

/** The commands from the project file: their menu entries, and the dialog that shows a command before it runs. */
import type { ProjectCommand } from '../../base/project-command.ts';
import { findSecrets, maskSpans } from '../../base/redact/find-secrets.ts';
import { displayName } from '../../base/replicas.ts';
import { sanitizeForTerminal } from '../../logs/sanitize.ts';
import type { StackView } from '../../model/view.ts';
import { span, titleSpans } from '../../text/spans.ts';
import { sanitizeText, wrapText } from '../../text/text.ts';
import type { MenuCommand, RowTarget } from '../actions/action-types.ts';
import { Dialog, useDialogInside } from '../components/Dialog.tsx';
import { bullets, Choices, Lines } from '../components/Line.tsx';
import { Paragraphs } from '../components/Paragraphs.tsx';
import type { MenuModel } from '../frame/screen.ts';
import type { LayerOfKind } from '../layers.ts';

/** Lists all commands or, with a row, those of its service. */
export function listProjectCommands(
  { view, projectCommands = [] }: MenuModel,
  row?: RowTarget,
): readonly MenuCommand[] {
  if (view === null || view.snapshot.engine.lacks?.includes('exec')) return [];

  const entries: MenuCommand[] = [];
  for (const command of projectCommands) {
    const target = chooseTarget(command, view, row);
    if (target === null) continue;
    entries.push({
      group: 'command',
      name: sanitizeText(command.name),
      description: sanitizeText(command.description ?? `Runs in ${target.name}: ${maskSecrets(formatRun(command))}`),
      intent: { ui: 'console', of: 'command', command, target },
    });
  }
  return entries;
}

/** Offers a shell in a one-off container for a service that is not running, and so cannot run commands. */
export function listOneOffShell({ view }: MenuModel, row: RowTarget): readonly MenuCommand[] {
  if (!view?.snapshot.project || view.snapshot.project.isShipped) return [];
  const container = view.report.containers.find(({ name }) => name === row.container);
  if (!container?.service || ['running', 'paused'].includes(container.state)) return [];

  const description = "Opens a shell in a one-off container with the service's image, variables and volumes.";
  return [{ group: 'container', name: 'Shell', description, intent: { ui: 'console', of: 'shell' } }];
}

/** Returns `row` if it belongs to the command's service, else null. Without a row, prefers a running container. */
function chooseTarget({ service }: ProjectCommand, { snapshot }: StackView, row?: RowTarget): RowTarget | null {
  const containers = snapshot.containers.filter((container) => [container.service, container.name].includes(service));
  if (row !== undefined) return containers.some(({ name }) => name === row.container) ? row : null;

  const chosen = containers.find(({ state }) => state === 'running') ?? containers[0];
  return { name: chosen ? displayName(chosen) : service, system: null, member: null, container: chosen?.name ?? null };
}

/** Formats the command line. If it is a list of words, those that are empty or have spaces or quotes are quoted. */
const formatRun = ({ run }: ProjectCommand): string =>
  typeof run === 'string'
    ? run.trimEnd()
    : run.map((word) => (/^[^\s"']+$/.test(word) ? word : JSON.stringify(word))).join(' ');

const shellSyntaxPattern = /^["']?\$|\$\(|[`;|&\n]/;

/** Masks literal secrets. Values with shell syntax, such as `$VAR` or `$(cmd)`, stay visible to show what will run. */
function maskSecrets(text: string): string {
  const literals = findSecrets(text).filter(({ start, end }) => !shellSyntaxPattern.test(text.slice(start, end)));
  return maskSpans(text, literals, '***');
}

export function ProjectCommandDialog({ command, target, top }: LayerOfKind<'project-command'>) {
  const { columns } = useDialogInside();
  const shell = typeof command.run === 'string' ? ', with sh -c' : '';
  const commandLines = maskSecrets(formatRun(command))
    .split('\n')
    .flatMap((line) => wrapText(sanitizeForTerminal(line), columns - 2));
  const introduction = `Runs this command from the project file in ${target.container}${shell}:`;
  return (
    <Dialog title={titleSpans(`Run ${command.name}`, target.name)} top={top} footer={<Choices labels={['run it']} />}>
      <Paragraphs bullet={bullets.note}>{introduction}</Paragraphs>
      <Lines lines={commandLines.map((line) => [span(`  ${line}`, 'strong')])} />
      <Paragraphs bullet={bullets.note}>{command.description ?? null}</Paragraphs>
    </Dialog>
  );
}

/** The screen's dialog for snapshots. Its input is empty for the list, a name to save, `restore:NAME`, `delete:NAME` or `prune:`. */

import { displayWidth, pad } from '../../base/format.ts';
import type { SnapshotRequest } from '../../changes/request.ts';
import { describeDiskUse, describeSnapshot, listSnapshots } from '../../changes/snapshots/list.ts';
import { createName } from '../../changes/snapshots/names.ts';
import { selectSnapshots } from '../../changes/snapshots/origin.ts';
import { readServices } from '../../changes/snapshots/services.ts';
import { createActionPreview } from '../../systems/contract/actions/preview.ts';
import type {
  ActionChoice,
  ActionContext,
  ActionPreview,
  ActionRunContext,
} from '../../systems/contract/actions/types.ts';
import { toWork } from './work.ts';

const signal = new AbortController().signal;
const maxCellWidth = 30;

function parseInput(input: string): SnapshotRequest {
  const [, verb, name = input] = /^(restore|delete|prune):(.*)/.exec(input) ?? [];
  return { kind: 'snapshot', verb: verb === 'restore' || verb === 'delete' || verb === 'prune' ? verb : 'save', name };
}

const { preview, run } = toWork(({ input }) => {
  const request = parseInput(input);
  return { request, label: request.verb === 'prune' ? 'delete them' : `${request.verb} ${request.name}` };
});

async function previewList({ dependencies }: ActionContext): Promise<ActionPreview> {
  const project = await readServices(dependencies);
  const list = await listSnapshots(dependencies, project, { signal });
  const snapshots = selectSnapshots(list.snapshots, project);
  const rows = snapshots.map((own) => describeSnapshot(own, project.origin, Date.now()));
  const widthOf = (column: keyof (typeof rows)[number]): number =>
    Math.min(maxCellWidth, Math.max(...rows.map((row) => displayWidth(row[column]))));
  const choices = rows.map(({ name, branch, age, size }): ActionChoice => {
    const cells = [
      pad(name, widthOf('name')),
      pad(age, widthOf('age'), 'right'),
      pad(size, widthOf('size'), 'right'),
      branch,
    ];
    return { id: `restore:${name}`, label: cells.join('  ').trimEnd(), input: `restore:${name}` };
  });

  const effects = [rows.length === 0 ? 'There is no snapshot yet.' : 'Choose a snapshot to restore or delete it.'];
  // Each restore saves an automatic snapshot, which is then the newest, but not the state that the user returns to.
  const newest = snapshots.findIndex(
    ({ kind, branch }) => kind === 'manual' && branch !== null && branch === project.branch,
  );
  const leading = newest === -1 ? [] : choices.splice(newest, 1);
  if (leading.length > 0) effects.push(`The first is the newest that you saved on the branch ${project.branch}.`);
  if (list.snapshots.length > 0) effects.push(describeDiskUse(list));
  if (list.snapshots.length > rows.length) effects.push('`paws-top snapshot list` also shows those of other folders.');
  if (list.prunable.length > 0)
    choices.push({ id: 'prune', label: 'delete the automatic snapshots …', input: 'prune:' });
  const prompt = { label: 'Name of the snapshot', hint: 'Ctrl+U clears it.', initial: createName(project.branch) };
  return createActionPreview({
    effects,
    isQuestion: true,
    commands: [],
    choices: [...leading, { id: 'save', label: 'save a new snapshot …', prompt }, ...choices],
  });
}

export async function previewSnapshots(context: ActionContext): Promise<ActionPreview> {
  if (context.input === '') return previewList(context);
  const { verb, name } = parseInput(context.input);
  // The requests to the engine say nothing of the copying, which is the main part.
  const shown = { ...(await preview(context)), commands: [] };
  const deletion: ActionChoice = { id: 'delete', label: 'delete it instead …', input: `delete:${name}` };
  return verb === 'restore' ? { ...shown, choices: [...shown.choices, deletion] } : shown;
}

export const runSnapshots = (running: ActionRunContext): Promise<string> => run(running);

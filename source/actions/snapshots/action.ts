/** The screen's dialog for snapshots. Its input is empty for the list, a name to save, `restore:NAME`, `delete:NAME` or `prune:`. */
import { displayWidth, pad } from '../../base/format.ts';
import type { StackChange } from '../../model/guard.ts';
import { createActionPreview } from '../../systems/contract/actions/preview.ts';
import type {
  ActionChoice,
  ActionContext,
  ActionPreview,
  ActionRunContext,
} from '../../systems/contract/actions/types.ts';
import { createPlanStore } from '../project/run-action.ts';
import { describeDiskUse, describeSnapshot, listSnapshots } from './list.ts';
import { createName } from './names.ts';
import { selectSnapshots } from './origin.ts';
import { planSnapshotChange, type SnapshotRequest } from './request.ts';
import { readServices } from './services.ts';

const signal = new AbortController().signal;
const maxCellWidth = 30;

function parseInput(input: string): SnapshotRequest {
  const [, verb, name = input] = /^(restore|delete|prune):(.*)/.exec(input) ?? [];
  return { verb: verb === 'restore' || verb === 'delete' || verb === 'prune' ? verb : 'save', name, signal };
}

const plans = createPlanStore(({ dependencies, input }: ActionContext, _: null) =>
  planSnapshotChange(dependencies, parseInput(input)),
);

async function previewList({ dependencies }: ActionContext): Promise<ActionPreview> {
  const project = await readServices(dependencies);
  const list = await listSnapshots(dependencies, project, { signal });
  const rows = selectSnapshots(list.snapshots, project).map((own) => describeSnapshot(own, project.origin, Date.now()));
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
  if (list.snapshots.length > 0) effects.push(describeDiskUse(list));
  if (list.snapshots.length > rows.length) effects.push('`paws-top snapshot list` also shows those of other folders.');
  if (list.prunable.length > 0)
    choices.push({ id: 'prune', label: 'delete the automatic snapshots …', input: 'prune:' });
  const prompt = { label: 'Name of the snapshot', hint: 'Ctrl+U clears it.', initial: createName(project.branch) };
  return createActionPreview({
    effects,
    isQuestion: true,
    commands: [],
    choices: [{ id: 'save', label: 'save a new snapshot …', prompt }, ...choices],
  });
}

export async function previewSnapshots(context: ActionContext): Promise<ActionPreview> {
  if (context.input === '') return previewList(context);
  const { verb, name } = parseInput(context.input);
  const choice: ActionChoice = {
    id: 'go',
    label: verb === 'prune' ? 'delete them' : `${verb} ${name}`,
    ...((verb === 'delete' || verb === 'prune') && { isDestructive: true }),
  };
  const deletion: ActionChoice = { id: 'delete', label: 'delete it instead …', input: `delete:${name}` };
  const { effects } = await plans.renew(context, null);
  return createActionPreview({ effects, commands: [], choices: verb === 'restore' ? [choice, deletion] : [choice] });
}

export async function listSnapshotChanges(context: ActionContext): Promise<readonly StackChange[]> {
  return context.input === '' ? [] : [{ containers: [], dangers: (await plans.get(context, null)).dangers }];
}

export async function runSnapshots(running: ActionRunContext): Promise<string> {
  const change = await plans.get(running, null);
  return (await change.run(running)).text;
}

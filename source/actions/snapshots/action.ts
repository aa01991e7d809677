/** The screen's dialog for snapshots. Its input is empty for the list, a name to save, or `restore:NAME` and `delete:NAME`. */
import { displayWidth, pad } from '../../base/format.ts';
import { createActionPreview } from '../../systems/contract/actions/preview.ts';
import type {
  ActionChoice,
  ActionContext,
  ActionPreview,
  ActionRunContext,
} from '../../systems/contract/actions/types.ts';
import { createPlanStore } from '../project/run-action.ts';
import { createName, readBranch } from './names.ts';
import { describeSnapshot, listSnapshots, planSnapshotChange, type SnapshotVerb } from './request.ts';
import { readServices } from './survey.ts';

const neverAborted = new AbortController().signal;
const maxCellWidth = 30;

function parseInput(input: string): { readonly verb: SnapshotVerb; readonly name: string } {
  const [, verb, name = input] = /^(restore|delete):(.*)/.exec(input) ?? [];
  return { verb: verb === 'restore' || verb === 'delete' ? verb : 'save', name };
}

const plans = createPlanStore(({ dependencies, input }: ActionContext, _: null) => {
  const { verb, name } = parseInput(input);
  return planSnapshotChange(dependencies, verb, name, neverAborted);
});

async function previewList({ dependencies }: ActionContext): Promise<ActionPreview> {
  const { images, repository } = await readServices(dependencies);
  const [snapshots, branch] = await Promise.all([
    listSnapshots(dependencies, neverAborted, images),
    readBranch(dependencies.env, repository),
  ]);
  const rows = snapshots.map((snapshot) => describeSnapshot(snapshot, Date.now()));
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
  const prompt = { label: 'Name of the snapshot', hint: 'Ctrl+U clears it.', initial: createName(branch) };
  return createActionPreview({
    effects: [rows.length === 0 ? 'There is no snapshot yet.' : 'Choose a snapshot to restore or delete it.'],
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
    label: `${verb} ${name}`,
    ...(verb === 'delete' && { isDestructive: true }),
  };
  const deletion: ActionChoice = { id: 'delete', label: 'delete it instead …', input: `delete:${name}` };
  const { effects } = await plans.renew(context, null);
  return createActionPreview({ effects, commands: [], choices: verb === 'restore' ? [choice, deletion] : [choice] });
}

export async function runSnapshots(running: ActionRunContext): Promise<string> {
  const change = await plans.get(running, null);
  return (await change.run(running)).text;
}

/** The key that starts everything, and its offer of the folder's other Compose files. */
import { StackError } from '../../base/errors.ts';
import { requestStartOfAll } from '../../changes/start-all.ts';
import { formatPath, listOfferedFiles } from '../../platform/compose/project/advice.ts';
import { selectProject } from '../../platform/compose/project/select.ts';
import { createActionPreview, refusedPreview } from '../../systems/contract/actions/preview.ts';
import type { ActionContext, ActionPreview, ActionRunContext } from '../../systems/contract/actions/types.ts';
import { parseChosenOptions } from './asked.ts';
import { toWork } from './work.ts';

const { preview: previewSelected, run } = toWork(async ({ dependencies, stackState, input }) => {
  const request = await requestStartOfAll(dependencies, stackState, parseChosenOptions(input));
  return { request, label: request.kind === 'profile' ? 'start the included stack' : 'start' };
});

/** Begins the id of a choice that only selects another Compose file. The file's path follows. */
const fileChoicePrefix = 'file:';
/** A limit is needed, because the dialog's choices do not scroll. */
const maxOfferedFiles = 6;

/** While nothing exists, the dialog also offers the folder's other Compose files. Choosing one starts nothing yet. */
export async function previewStart(context: ActionContext): Promise<ActionPreview> {
  const { dependencies, stackState } = context;
  const isDown = stackState.report.containers.every(({ state }) => state === 'missing');
  if (!isDown || dependencies.selectComposeFile === undefined) return previewSelected(context);

  const { env, project } = dependencies;
  const used = (await selectProject({ project, containers: [], env }))?.files ?? null;
  const paths = await listOfferedFiles(process.cwd(), env, used);
  if (paths.length === 0) return previewSelected(context);

  const offers = paths
    .slice(0, maxOfferedFiles)
    .map((path) => ({ id: fileChoicePrefix + encodeURIComponent(path), label: `use ${formatPath(path)}` }));
  const preview = await previewSelected(context).catch((error: unknown) => {
    if (!(error instanceof StackError)) throw error;
    return refusedPreview(error.message);
  });
  const choices = preview.refused === null ? preview.choices : [];
  if (used !== null && preview.refused === null) return { ...preview, choices: [...choices, ...offers] };

  const problem =
    used === null ? 'This folder has no Compose file with a default name.' : `Cannot start: ${preview.refused}`;
  const effects = [problem, 'Choose a file to see its services. You can then start them.'];
  return createActionPreview({ effects, commands: [], choices: [...offers, ...choices] });
}

export async function runStart(running: ActionRunContext): Promise<string> {
  if (!running.choice.startsWith(fileChoicePrefix)) return run(running);
  const path = decodeURIComponent(running.choice.slice(fileChoicePrefix.length));
  await running.dependencies.selectComposeFile?.(path);
  return `${formatPath(path)} is selected; close this panel, and press u to start it`;
}

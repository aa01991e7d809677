import { readText } from '../../engine/text-file.ts';
import { type DrillFileContext, type DrillSequence, parseDrillFile } from '../chain.ts';

/** Resolves a drill file against a stack. @throws StackError `usage` if a step does not fit the stack */
export type DrillFile = (stack: DrillFileContext) => DrillSequence;

/** Reads and validates a drill file, without needing a stack. @throws StackError `usage` */
export async function openDrillFile(path: string): Promise<DrillFile> {
  const text = await readText(path);
  parseDrillFile(text, path);
  return (stack) => parseDrillFile(text, path, stack);
}

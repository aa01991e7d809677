import { readText } from '../../engine/text-file.ts';
import { type Chain, type ChainStack, parseChain } from '../chain.ts';

/** Resolves a drill file against a stack. @throws StackError `usage` if a step does not fit the stack */
export type DrillFile = (stack: ChainStack) => Chain;

/** Reads and validates a drill file, without needing a stack. @throws StackError `usage` */
export async function openDrillFile(path: string): Promise<DrillFile> {
  const text = await readText(path);
  parseChain(text, path);
  return (stack) => parseChain(text, path, stack);
}

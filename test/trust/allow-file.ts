import { readFileSync } from 'node:fs';
import { parseProjectFile } from '../../source/config/project-file.ts';
import { saveAnswer } from '../../source/trust/answers.ts';
import { toAnswer } from '../../source/trust/consent.ts';
import { createFileQuestion } from '../../source/trust/found-file.ts';

/** Stores a yes for a project file, as `paws-top trust allow` does. `env` selects the state directory. */
export function allowFile(path: string, env: NodeJS.ProcessEnv = process.env): Promise<void> {
  const file = parseProjectFile(readFileSync(path, 'utf8'), path, env);
  return saveAnswer(env, toAnswer(createFileQuestion(file, env), true));
}

/** Parses the included stack's Dockerfile, to tell whether an image is up to date and to build one stage alone. */
import { createHash } from 'node:crypto';
import { readdir, readFile, stat } from 'node:fs/promises';
import { join } from 'node:path';

type Stage = Readonly<{ name: string; from: string; text: string; copies: readonly string[] }>;

/**
 * Hashes all inputs of one Dockerfile target: the base image name ('' for the default), the stages it needs, and the
 * files they copy, with their execute bits. Unrelated changes keep the hash, so only affected images are rebuilt.
 */
export async function hashBuildContext(folder: string, target: string, base: string): Promise<string> {
  const dockerfile = await readFile(join(folder, 'Dockerfile'), 'utf8');
  const stages = stagesRequiredByTarget(parseDockerfile(dockerfile), target);

  const hash = createHash('sha256').update(base);
  for (const stage of stages) hash.update(`${stage.text}\n`);
  const copied = [...new Set(stages.flatMap((stage) => stage.copies))].sort();
  for (const path of copied) await hashPath(hash, folder, path.replace(/\/+$/, ''));
  return hash.digest('hex');
}

/** Captures the image and the stage's name in `FROM [--option] IMAGE [AS NAME]`. */
const fromInstruction = /^FROM\s+(?:--\S+\s+)*(\S+)(?:\s+AS\s+(\S+))?/i;
const commentLine = /^\s*#.*\n/gm;
const lineContinuation = /\\\n/g;

/** Splits a Dockerfile into stages. Lines before the first stage (global ARGs) are included in every stage. */
export function parseDockerfile(text: string): readonly Stage[] {
  const lines = text
    .replace(commentLine, '')
    .replace(lineContinuation, ' ')
    .split('\n')
    .map((line) => line.trim())
    .filter(Boolean);
  const stages: { name: string; from: string; text: string; copies: string[] }[] = [];
  const globalLines: string[] = [];

  for (const line of lines) {
    const match = fromInstruction.exec(line);
    const currentStage = stages.at(-1);
    if (match !== null) {
      const [, image = '', name = String(stages.length)] = match;
      const header = [...globalLines, line].join('\n');
      stages.push({ name: name.toLowerCase(), from: image.toLowerCase(), text: header, copies: [] });
    } else if (currentStage === undefined) {
      globalLines.push(line);
    } else {
      currentStage.text += `\n${line}`;
      currentStage.copies.push(...parseCopySources(line));
    }
  }
  return stages;
}

/** Returns the target ('' means the last stage) and all stages it depends on, in file order. */
export function stagesRequiredByTarget(stages: readonly Stage[], target: string): readonly Stage[] {
  const wanted = new Set([target === '' ? stages.at(-1)?.name : target.toLowerCase()]);
  // A stage depends only on earlier ones, so one backward pass finds them all.
  for (const stage of [...stages].reverse()) {
    if (!wanted.has(stage.name)) continue;
    wanted.add(stage.from);
    for (const [, from] of stage.text.matchAll(/--from=(\S+)/g)) wanted.add(from?.toLowerCase());
  }
  return stages.filter((stage) => wanted.has(stage.name));
}

/** Reduces a Dockerfile to the stages that a target needs. Their text is kept verbatim so the build cache still matches. */
export function stripUnusedStages(text: string, target: string): string {
  const stages = parseDockerfile(text);
  const needed = new Set(stagesRequiredByTarget(stages, target).map(({ name }) => name));
  const [preamble = '', ...stageTexts] = text.split(/^(?=FROM\s)/m);
  const neededTexts = stageTexts.filter((_, index) => needed.has(stages[index]?.name ?? ''));
  return preamble + neededTexts.join('');
}

function parseCopySources(line: string): readonly string[] {
  if (!/^(COPY|ADD)\s/i.test(line) || line.includes('--from=')) return [];
  const sources = line.split(/\s+/).slice(1, -1);
  return sources.filter((argument) => !argument.startsWith('--'));
}

async function hashPath(hash: ReturnType<typeof createHash>, folder: string, path: string): Promise<void> {
  const full = join(folder, path);
  const info = await stat(full).catch(() => null);
  if (info === null) {
    hash.update(`${path} missing\n`);
  } else if (info.isDirectory()) {
    for (const name of (await readdir(full)).sort()) await hashPath(hash, folder, `${path}/${name}`);
  } else {
    const isExecutable = (info.mode & 0o100) !== 0;
    hash.update(`${path} ${isExecutable ? 'program' : 'file'} ${info.size}\n`);
    hash.update(await readFile(full));
  }
}

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readFileSync } from 'node:fs';
import { rm, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs, parseEnv } from 'node:util';
import { secretsFilePath } from '../../source/platform/compose/secrets.ts';
import { runCli } from '../helpers/cli.ts';
import { cli } from '../helpers/pty.ts';
import { withCleanUp } from '../scenes/scene-set.ts';
import { project as ownProject, startProject } from '../scenes/sets/single.ts';
import { startGiteaStack } from '../ui/trace/gitea-stack.ts';
import { type Asciicast, readAsciicast, writeAsciicast } from './asciicast.ts';
import { joinCasts, toEditedCast } from './cues.ts';
import { renderGif } from './film.ts';
import { openGlyphs } from './glyphs.ts';
import { leaderKill } from './leader-kill.ts';
import { detach, loseAnswer, traceDownload } from './lost-answer.ts';
import { workOnProject } from './own-project.ts';
import { recordDemo } from './stage.ts';
import { walkThrough } from './walk-through.ts';

/**
 * Records demo.gif from the real UI on a small project, the included stack and Gitea. `--cast` records the
 * walk-through instead, and `--recording` the file that `paws-top replay demo` plays. `--keep FILE` saves the terminal
 * output, and `--from FILE` renders the GIF from such a file without a stack.
 */
const { values } = parseArgs({
  options: {
    project: { type: 'string', default: process.env.PAWS_PROJECT ?? 'paws' },
    cast: { type: 'boolean', default: false },
    recording: { type: 'boolean', default: false },
    keep: { type: 'string' },
    from: { type: 'string' },
    out: { type: 'string' },
  },
});
const { project } = values;
const size = { columns: 110, rows: 35 };
/** The width of a character in pixels: twice the size shown in the README, for high-density displays. */
const cellWidth = 12;
const root = join(import.meta.dirname, '..', '..');
const log = (text: string) => process.stderr.write(`${text}\n`);

if (values.recording) await makeRecording(values.out ?? join(import.meta.dirname, 'demo.paws'));
else if (values.cast) await makeCast(values.out ?? join(import.meta.dirname, 'walk-through.cast'));
else await makeGif(values.out ?? join(root, 'demo.gif'));

async function makeGif(path: string): Promise<void> {
  const cast = values.from === undefined ? await recordParts() : readAsciicast(readFileSync(values.from, 'utf8'));
  if (values.keep !== undefined) await writeFile(values.keep, writeAsciicast(cast));
  log('painting');
  const gif = await renderGif(cast, openGlyphs(cellWidth));
  await writeFile(path, gif);
  log(`${path}: ${(gif.length / 1e6).toFixed(2)} MB`);
}

async function recordParts(): Promise<Asciicast> {
  const parts = [await recordOwnProject(), await recordScenario('paws-top', leaderKill), await recordLostAnswer()];
  return parts.reduce(joinCasts);
}

function recordOwnProject(): Promise<Asciicast> {
  return withCleanUp(async (defer) => {
    const { env, folder, run: runInShell } = await startProject(defer);
    await runInShell('echo >> orders.js');
    return recordDemo({ args: [], env, cwd: join(folder, ownProject), ...size, title: 'paws-top' }, workOnProject);
  });
}

async function makeCast(path: string): Promise<void> {
  const injectFault = () => run(['drill', 'redis-master-kill', '--yes'], 120_000);
  const cast = await recordScenario('paws-top: a tour of its screens', (stage) => walkThrough(stage, injectFault));
  const text = writeAsciicast(toEditedCast(cast));
  await writeFile(path, text);
  log(`${path}: ${(text.length / 1e6).toFixed(2)} MB`);
}

/** Records a few healthy seconds, a Patroni leader kill, and a few seconds after the recovery. */
async function makeRecording(path: string): Promise<void> {
  await bringUp();
  await rm(path, { force: true });
  log('recording');
  const recorder = spawn(process.execPath, [cli, 'record', path, '--project', project], { stdio: 'ignore' });
  const ended = once(recorder, 'exit');
  await sleep(8_000);
  await run(['drill', 'patroni-leader-kill', '--yes'], 120_000);
  await run(['status', '--wait', '--timeout', '100'], 110_000);
  await sleep(5_000);
  recorder.kill('SIGINT');
  const [code] = await ended;
  if (code !== 0) throw new Error(`record: exit ${code}`);
  log(`${path}: ${((await stat(path)).size / 1e6).toFixed(2)} MB`);
}

async function bringUp(): Promise<void> {
  log(`bringing ${project} up`);
  await run(['up', 'full', '--install', '--yes'], 600_000);
  await run(['status', '--wait', '--timeout', '100'], 110_000);
}

/** Records a scenario on the healthy full stack, and waits until the stack is healthy again. */
async function recordScenario(title: string, play: Parameters<typeof recordDemo>[1]): Promise<Asciicast> {
  await bringUp();
  log('recording');
  const cast = await recordDemo({ args: ['--project', project], ...size, title }, play);
  await run(['status', '--wait', '--timeout', '100'], 110_000);
  refuseSecrets(cast);
  return cast;
}

function recordLostAnswer(): Promise<Asciicast> {
  const title = 'showpiece';
  return withCleanUp(async (defer) => {
    log('starting Gitea');
    const gitea = await startGiteaStack(title, defer);
    return recordDemo({ args: ['--project', title], ...size, title }, async (stage) => {
      await traceDownload(stage, gitea);
      await loseAnswer(stage, gitea);
      stage.cue('end');
      await detach(stage);
    });
  });
}

async function run(args: readonly string[], timeoutMs: number): Promise<void> {
  const { code, stdout, stderr } = await runCli([...args, '--project', project], { timeoutMs });
  if (code !== 0) throw new Error(`paws-top ${args.join(' ')}: exit ${code}\n${stdout}${stderr}`);
}

function refuseSecrets({ events }: Asciicast): void {
  const file = secretsFilePath(process.env, project);
  const secrets = existsSync(file) ? Object.entries(parseEnv(readFileSync(file, 'utf8'))) : [];
  const shown = events.map(({ text }) => text).join('');
  const found = secrets.filter(([, secret]) => secret !== undefined && shown.includes(secret)).map(([name]) => name);
  if (found.length > 0) throw new Error(`${found.join(', ')} would be visible in the recording; nothing was written`);
}

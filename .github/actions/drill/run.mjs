/** Runs the drills that the action's inputs select, writes the job summary, and exits with the drill's code. */
import { spawn } from 'node:child_process';
import { appendFileSync, mkdtempSync } from 'node:fs';
import { join } from 'node:path';

const { env } = process;
const exit = { notRun: 2, usage: 64, interrupted: 130 };
/** By exit code of `paws-top drill`. */
const verdicts = ['passed', 'failed', 'not-run', 'inconclusive'];
const maxErrorLines = 20;
/** GitHub rejects a summary of more than 1 MiB, and a character takes up to three bytes. */
const maxSummaryLength = 300_000;

// Only the first signal is passed on: at a second one, paws-top would exit before it has undone the fault.
const cancellation = new AbortController();
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => cancellation.abort());

const readInput = (name) => (env[`INPUT_${name.toUpperCase().replace('-', '_')}`] ?? '').trim();
const flagIfSet = (flag, value) => (value === '' ? [] : [`${flag}=${value}`]);

/** Splits an input into arguments. Quotes group words, and nothing is expanded. */
function readFlags(name) {
  const text = readInput(name);
  const quoted = /"([^"]*)"|'([^']*)'/g;
  if (/["']/.test(text.replace(quoted, ''))) throw new Error(`the input ${name} has a quote that is not closed`);

  const words = text.match(/(?:"[^"]*"|'[^']*'|[^\s"'])+/g) ?? [];
  return words.map((word) => word.replace(quoted, '$1$2'));
}

/** Runs paws-top, and both prints and returns its output. */
function runPawsTop(args) {
  const result = { code: exit.interrupted, stdout: '', stderr: '' };
  if (cancellation.signal.aborted) return Promise.resolve(result);

  const child = spawn('paws-top', args, { stdio: ['ignore', 'pipe', 'pipe'] });
  cancellation.signal.addEventListener('abort', () => child.kill('SIGINT'));
  for (const stream of ['stdout', 'stderr']) {
    child[stream].setEncoding('utf8').on('data', (text) => {
      result[stream] += text;
      process[stream].write(text);
    });
  }
  return new Promise((resolve, reject) => {
    child.once('error', reject);
    child.once('close', (code) => resolve({ ...result, code: code ?? exit.interrupted }));
  });
}

/** Allows the named file and starts the included stack, if asked to, and waits. Returns the result of a failed command, or null. */
async function prepareStack(stackFlags) {
  const trustedFile = readInput('trust');
  const profile = readInput('up');
  const waitSeconds = readInput('wait');
  const commands = [];
  if (trustedFile !== '') commands.push(['trust', 'allow', trustedFile, '--yes']);
  if (profile !== '') commands.push(['up', profile, '--yes', ...stackFlags]);
  if (waitSeconds !== '0') commands.push(['status', '--wait', ...flagIfSet('--timeout', waitSeconds), ...stackFlags]);

  for (const command of commands) {
    const result = await runPawsTop(command);
    if (result.code === 0) continue;
    // These commands' own codes from 1 to 3 would be mistaken for the verdict of a drill.
    return { ...result, code: result.code < exit.usage ? exit.notRun : result.code };
  }
  return null;
}

/** With `up`, every command means the included stack, although the repository may have a Compose project of its own. */
function readStackFlags() {
  const flags = readFlags('stack-flags');
  const project = readInput('project');
  const isSelected = flags.some((flag) =>
    /^(--(project|compose-file|config|context|namespace|kubeconfig)\b|-n)/.test(flag),
  );
  if (readInput('up') === '' || isSelected) return [...flagIfSet('--project', project), ...flags];

  process.env.PAWS_PROJECT = project || process.env.PAWS_PROJECT || 'paws';
  return [`--project=${process.env.PAWS_PROJECT}`, ...flags];
}

async function runDrills(reports) {
  const stackFlags = readStackFlags();
  const drillFlags = readFlags('drill-flags');
  const failure = await prepareStack(stackFlags);
  if (failure !== null) return failure;

  const file = readInput('file');
  const drill = readInput('drill') || (file === '' ? 'suite' : '');
  const args = ['drill'];
  if (drill !== '') args.push(drill);
  if (drill === 'suite') args.push('--markdown');
  args.push(...flagIfSet('--file', file), ...stackFlags, ...drillFlags);
  args.push('--yes', `--junit=${join(reports, 'drill.xml')}`, `--html=${join(reports, 'drill.html')}`);

  const result = await runPawsTop(args);
  return { ...result, isScorecard: drill === 'suite' && result.stdout.startsWith('### ') };
}

/** No line can end an indented code block, as one could a fenced block. */
function formatCodeBlock(lines) {
  return lines.map((line) => `    ${line}`).join('\n');
}

function formatSummary({ code, stdout, stderr, isScorecard }, verdict) {
  if (isScorecard) return stdout;

  const splitLines = (text) => text.trimEnd().split(/\r\n?|\n/);
  const blocks = [`### Failure drills: ${verdict} (exit code ${code})`];
  if (stdout !== '') blocks.push(formatCodeBlock(splitLines(stdout)));
  if (code !== 0 && stderr !== '')
    blocks.push('Last messages:', formatCodeBlock(splitLines(stderr).slice(-maxErrorLines)));
  return blocks.join('\n\n');
}

function reportError(error) {
  const stderr = `cannot run the drills: ${error.message}\n`;
  process.stderr.write(stderr);
  return { code: exit.usage, stdout: '', stderr };
}

const reports = mkdtempSync(join(env.RUNNER_TEMP, 'paws-top-reports-'));
const result = await runDrills(reports).catch(reportError);
const verdict = verdicts[result.code] ?? 'error';
appendFileSync(env.GITHUB_STEP_SUMMARY, `${formatSummary(result, verdict).slice(0, maxSummaryLength)}\n`);
appendFileSync(env.GITHUB_OUTPUT, `verdict=${verdict}\nreports=${reports}\n`);
process.exitCode = result.code;

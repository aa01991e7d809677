import { parseArgs } from 'node:util';
import { generatedLinePattern, startGenerator } from '../helpers/log-generator.ts';
import { cli } from '../helpers/pty.ts';
import { type BenchmarkSubject, measure } from './measure.ts';

/**
 * Compares the log view of several builds in one flood of 10,000 lines a second. Running at the same time, they meet
 * the same load. It needs no stack. `npm run bench -- flood --against OTHER/dist/cli.js`
 */
const { values } = parseArgs({
  options: { against: { type: 'string', multiple: true, default: [] }, seconds: { type: 'string', default: '20' } },
});
const seconds = Number(values.seconds);
const project = 'flood-bench';

const toLogView = (path: string): BenchmarkSubject => ({
  name: path,
  command: process.execPath,
  args: [path, '--project', project],
  live: (screen) => /flood +running/.test(screen),
  keys: null,
  quit: '\x03',
  async prepare(terminal) {
    terminal.press('l');
    await terminal.waitFor((screen) => screen.includes('╭Logs') && generatedLinePattern.test(screen), 60_000);
  },
});

const generator = await startGenerator({ project, rate: 10_000, seconds: seconds + 120 });
try {
  const paths = [...values.against, cli];
  const runs = await Promise.all(paths.map((path) => measure(toLogView(path), seconds)));
  process.stdout.write('| build | own CPU, % | kB/s | RSS, MB |\n| --- | --- | --- | --- |\n');
  for (const [index, { ownCpu, bytesPerSecond, residentBytes }] of runs.entries()) {
    const figures = [ownCpu, bytesPerSecond / 1e3, residentBytes / 1e6].map((figure) => figure.toFixed(1));
    process.stdout.write(`| ${paths[index]} | ${figures.join(' | ')} |\n`);
  }
} finally {
  await generator.remove();
}

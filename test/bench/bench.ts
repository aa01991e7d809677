/** Builds paws-top and runs one benchmark: `npm run bench -- [NAME] [OPTIONS…]`. The default is `screen`. */
import { join } from 'node:path';
import { execa } from 'execa';

const names = [
  'screen',
  'overview',
  'services',
  'daily',
  'total',
  'memory',
  'compare',
  'notice',
  'goals',
  'logs',
  'flood',
  'entries',
  'backlog',
  'errors',
  'status',
  'record',
  'history',
  'project',
  'watch',
  'timeline',
  'metrics',
  'sessions',
  'pg-activity',
  'ssh',
  'kubernetes',
  'soak',
  'bad-days',
  'downtime',
  'leader-kill',
  'clients',
  'rehearse',
  'rows',
  'backup',
  'restore',
  'snapshot',
  'gitea',
  'trace',
];
const args = process.argv.slice(2);
const name = args[0] === undefined || args[0].startsWith('-') ? 'screen' : (args.shift() ?? '');
if (!names.includes(name)) {
  process.stderr.write(`bench: there is no benchmark "${name}"; choose one of ${names.join(', ')}\n`);
  process.exit(64);
}
const node = execa({ stdio: 'inherit', reject: false });
process.on('SIGINT', () => {}); // the benchmark receives Ctrl+C too, and cleans up
let result = await node(process.execPath, [join(import.meta.dirname, '../../source/build/build.mjs')]);
if (!result.failed)
  result = await node(process.execPath, ['--expose-gc', join(import.meta.dirname, `${name}.ts`), ...args]);
process.exitCode = result.exitCode ?? 1;

import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { startGenerator } from '../helpers/log-generator.ts';
import { openTerminal, type PtyTerminal } from '../helpers/pty.ts';
import { quantile } from './quantile.ts';

/**
 * Measures the keys that lead from an error to its request, in 100,000 lines of JSON. It needs no stack.
 * `npm run bench -- entries --lnav /usr/bin/lnav` also measures lnav's nearest keys on the same lines.
 */
const { values } = parseArgs({ options: { lnav: { type: 'string' }, rounds: { type: 'string', default: '100' } } });
const rounds = Number(values.rounds);
const project = 'entries-bench';
const lineCount = 100_000;
const linkBytes = 20_000;

const common = { v: 0, name: 'api', hostname: 'web-1', pid: 7, time: '2027-01-04T23:28:49.123Z' };
const req = { id: '6f1c2b9e-3d4a-4c5b-8e7f-ab{n}', method: 'GET', url: '/orders/{n}', headers: { host: 'shop' } };
const frames = Array.from({ length: 12 }, (_, depth) => `    at step${depth} (/app/orders.js:${depth}:7)`);
const err = { message: 'no items', stack: ['TypeError: no items', ...frames].join('\n') };
const templates = [
  JSON.stringify({ ...common, level: 50, req, err, msg: 'order failed' }),
  ...Array(399).fill(JSON.stringify({ ...common, level: 30, req, res: { statusCode: 200 }, msg: 'completed' })),
];

/** lnav reads JSON only with a format file. */
const lnavFormat = {
  $schema: 'https://lnav.org/schemas/format-v1.schema.json',
  api_log: {
    json: true,
    'timestamp-field': 'time',
    'level-field': 'level',
    level: { error: 50, info: 30 },
    'body-field': 'msg',
    'hide-extra': true,
    value: { 'req/url': { kind: 'string' }, level: { kind: 'integer', hidden: true } },
    'line-format': [{ field: '__timestamp__' }, ' ', { field: 'req/url' }, ' ', { field: 'msg' }],
  },
};

/** `isShown` gets the screen after the key, and the one before it. */
type Step = { readonly name: string | null; readonly chord: string; isShown(screen: string, before: string): boolean };

const findRange = (screen: string): string | undefined => /\d[\d ,]*–[\d ,]+ of/.exec(screen)?.[0];
const ourSteps: readonly Step[] = [
  {
    name: 'previous error',
    chord: 'e',
    isShown: (screen, before) => findRange(screen) !== findRange(before) && screen.includes('order failed'),
  },
  { name: 'open', chord: 'Enter', isShown: (screen) => screen.includes('err.message') },
  { name: 'request', chord: 'i', isShown: (screen) => /1 entry(?: so far)? \(Esc/.test(screen) },
  { name: null, chord: 'Esc', isShown: (screen) => !screen.includes('Logs ── request') },
];

/** lnav's first row has a clock. */
const hasChanged: Step['isShown'] = (screen, before) => screen.replace(/.*/, '') !== before.replace(/.*/, '');
const lnavSteps: readonly Step[] = [
  { name: 'previous error', chord: 'E', isShown: hasChanged },
  { name: 'open', chord: 'p', isShown: hasChanged },
  { name: null, chord: 'p', isShown: hasChanged },
];

/** A key has answered when the last of its output has arrived. */
async function measureKeys(label: string, terminal: PtyTerminal, steps: readonly Step[]): Promise<void> {
  const latencies = new Map<string, number[]>();
  let drawnAt = 0;
  terminal.onDrawn((arrivedAt) => {
    drawnAt = arrivedAt;
  });
  for (let round = 0; round < rounds; round += 1) {
    for (const { name, chord, isShown } of steps) {
      do await pause(120);
      while (terminal.bytesInTransit() > 0);
      const before = terminal.screen();
      const pressedAt = terminal.press(chord);
      await terminal.waitFor((screen) => isShown(screen, before), 10_000);
      while (terminal.bytesInTransit() > 0) await pause(2);
      if (name !== null) latencies.getOrInsert(name, []).push(drawnAt - pressedAt);
    }
  }
  for (const [name, times] of latencies) {
    const figures = [0.5, 0.99].map((share) => quantile(times, share)?.toFixed(0));
    process.stdout.write(`| ${label} | ${name} | ${figures.join(' | ')} |\n`);
  }
}

process.stdout.write('| program | key | median, ms | p99, ms |\n| --- | --- | --- | --- |\n');
const generator = await startGenerator({ project, history: lineCount, seconds: 3_600, templates });
const folder = mkdtempSync(join(tmpdir(), 'paws-bench-'));
try {
  const path = join(folder, 'api.log');
  const toLine = (_: unknown, index: number) =>
    templates[index % templates.length].replaceAll('{n}', String(index).padStart(10, '0'));
  writeFileSync(path, `${Array.from({ length: lineCount }, toLine).join('\n')}\n`);

  mkdirSync(join(folder, 'formats/api'), { recursive: true });
  writeFileSync(join(folder, 'formats/api/format.json'), JSON.stringify(lnavFormat));

  for (const link of [{}, { link: linkBytes }]) {
    const suffix = 'link' in link ? `, ${linkBytes / 1_000} kB/s` : '';
    const terminal = openTerminal({ args: ['--project', project], ...link });
    try {
      await terminal.waitFor(/flood +running/, 60_000);
      terminal.press('l');
      await terminal.waitFor(/ of 100.000/, 120_000);
      await measureKeys(`paws-top${suffix}`, terminal, ourSteps);
    } finally {
      await terminal.quit();
    }
    if (values.lnav === undefined) continue;

    const lnav = openTerminal({ command: values.lnav, args: ['-I', folder, path], env: { HOME: folder }, ...link });
    try {
      await lnav.waitFor(/0000099999 completed/, 120_000);
      await measureKeys(`lnav${suffix}`, lnav, lnavSteps);
    } finally {
      await lnav.close();
    }
  }
} finally {
  rmSync(folder, { recursive: true });
  await generator.remove();
}

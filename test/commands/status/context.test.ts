import { expect, test } from 'vitest';
import { verdictLines } from '../../../source/commands/status/status-verdict.ts';
import { loggedCauses } from '../../evidence/corpus/logged-causes.ts';
import { loadRecording } from '../../evidence/corpus/recording.ts';
import { replay } from '../../evidence/corpus/replay.ts';

test.for([
  'etcd-member-removed',
  'haproxy-expects-other-answer',
  'patroni-lost-all-volumes',
  'patroni-without-v2-api',
  'standby-setting-too-low',
])('the first eight lines for %s have the line that matters', async (name) => {
  const report = await replay(loadRecording(name));
  for (const isTerminal of [true, false]) {
    const lines = verdictLines(report, { width: 100, color: false, isTerminal }).slice(0, 8);
    expect(lines.map((line) => line.trim()).join(' ')).toMatch(loggedCauses[name] ?? name);
  }
});

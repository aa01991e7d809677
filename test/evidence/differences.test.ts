import { expect, test } from 'vitest';
import { createLogRedactor } from '../../source/base/redact/log-redactor.ts';
import { listDifferences } from '../../source/evidence/explain/differences.ts';
import type { MemberSettings, Settings } from '../../source/evidence/explain/settings.ts';

const toMember = (name: string, file: Settings): MemberSettings => ({
  source: { name, system: 'patroni', member: null, details: null },
  container: null,
  effective: null,
  declared: null,
  file,
});

function compare(own: Settings, ...others: readonly Settings[]): readonly string[] {
  const peers = others.map((file, index) => toMember(`pg${index + 2}`, file));
  const redact = createLogRedactor({ DB_PASSWORD: 'known-tulip' });
  return listDifferences({ member: toMember('pg1', own), peers, mentions: '', redact }).map(({ text }) => text);
}

test('a setting is named only if the peers agree on it', () => {
  const texts = compare({ scope: 'shap', port: '1' }, { scope: 'shop', port: '2' }, { scope: 'shop', port: '3' });
  expect(texts).toEqual(['scope is shap on pg1, but shop on pg2 and pg3']);
});

test("a member's own name is no difference", () => {
  expect(compare({ address: 'pg1:8008' }, { address: 'pg2:8008' })).toEqual([]);
  expect(compare({ address: 'localhost:8008' }, { address: 'pg2:8008' }, { address: 'pg3:8008' })).toHaveLength(1);
});

test.for([
  ['postgresql.authentication.replication.password', 'tulip'],
  ['sentinel auth-pass main', 'tulip'],
  ['sentinel auth-pass profile', 'tulip'],
  ['sentinel', 'auth-pass main tulip'],
  ['ETCDCTL_USER', 'root:tulip'],
  ['HAPROXY_STATS', 'admin:tulip'],
  ['restapi.auth', 'me:tulip'],
  ['etcd3.url', 'http://me:tulip@etcd'],
  ['archive_command', 'push -x tulip'],
  ['rename-command CONFIG', 'tulip'],
  ['user default', 'on >tulip'],
  ['tags.note', 'known-tulip'],
] as const)('the value of %s is not shown', ([name, value]) => {
  const texts = [...compare({ [name]: value }, { [name]: `${value}s` }), ...compare({}, { [name]: value })];
  expect(texts).toHaveLength(2);
  expect(texts.join()).not.toContain('tulip');
});

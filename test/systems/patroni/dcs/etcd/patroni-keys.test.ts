import { expect, test } from 'vitest';
import { toBase64 } from '../../../../../source/systems/clients/etcd-api/gateway.ts';
import { KeyChangeTranslator } from '../../../../../source/systems/patroni/dcs/etcd/patroni-keys.ts';

const historyKey = (timelines: readonly number[]) => ({
  key: toBase64('/service/paws/history'),
  value: toBase64(JSON.stringify(timelines.map((timeline) => [timeline, 42, 'no recovery target specified']))),
});

test('reports each new timeline once when max_timelines_history limits the history', () => {
  const texts: string[] = [];
  const translator = new KeyChangeTranslator(
    { prefix: '/service/paws/', leader: null },
    () => [],
    ({ text }) => texts.push(text),
  );
  const origin = { at: 0, from: 'etcd1' };
  translator.seed([historyKey([1, 2])]);
  translator.read({ kv: historyKey([2, 3]) }, origin);
  expect(texts).toEqual(['timeline 3 → 4']);

  translator.read({ kv: historyKey([1, 2, 3]) }, origin); // the limit was lifted
  expect(texts).toHaveLength(1);
});

test('compares a configuration with the last valid one', () => {
  const codes: (string | undefined)[] = [];
  const translator = new KeyChangeTranslator(
    { prefix: '/service/paws/', leader: null },
    () => [],
    ({ event }) => codes.push(event?.code),
  );
  const configKey = (value: string) => ({ key: toBase64('/service/paws/config'), value: toBase64(value) });
  const origin = { at: 0, from: 'etcd1' };
  translator.seed([configKey('{"pause":true,"ttl":30}')]);
  for (const invalid of ['{"pause":tr', '[]']) translator.read({ kv: configKey(invalid) }, origin);
  expect(codes).toEqual([]);

  translator.read({ kv: configKey('{"pause":true,"ttl":20}') }, origin);
  expect(codes).toEqual(['patroni.config-changed']);
});

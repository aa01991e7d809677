import { expect, test } from 'vitest';
import { findHttpProxy } from '../../source/base/http-proxy.ts';

const proxy = 'http://proxy.example:3128/';

test.each([
  ['https://hooks.example', { HTTPS_PROXY: 'proxy.example:3128' }, proxy],
  ['https://hooks.example', { https_proxy: proxy, HTTPS_PROXY: 'other.example' }, proxy],
  ['https://hooks.example', { HTTPS_PROXY: '', ALL_PROXY: proxy }, proxy],
  ['https://hooks.example', { HTTP_PROXY: proxy }, undefined],
  ['https://hooks.example', { ALL_PROXY: 'socks5://proxy.example' }, undefined],
  ['https://hooks.example', { HTTPS_PROXY: 'http://[' }, null],
  ['http://localhost:9000', { HTTP_PROXY: proxy }, undefined],
])('%s with %j uses %s', (target, env, expected) => {
  const found = findHttpProxy(new URL(target), env);
  expect(found === null ? undefined : (found.url?.href ?? null)).toBe(expected);
});

test.each([
  ['hooks.ops.example', '*', true],
  ['hooks.ops.example', 'a.example, OPS.example', true],
  ['hooks.ops.example', '.ops.example', true],
  ['hooks.ops.example', '*.ops.example:443', true],
  ['hooks.ops.example', 'ops.example:80', false],
  ['devops.example', 'ops.example,', false],
  ['192.0.2.7', '192.0.2.0/24', true],
  ['192.0.2.7', '2.7,192.0.2.8,192.0.2.0/99,192.0.2.0/,::/0', false],
  ['[2001:db8::7]', '2001:db8::7', true],
  ['[2001:db8::7]', '[2001:db8::7]:443', true],
])('%s with NO_PROXY=%s is direct: %s', (host, NO_PROXY, isDirect) => {
  expect(findHttpProxy(new URL(`https://${host}`), { HTTPS_PROXY: proxy, NO_PROXY }) === null).toBe(isDirect);
});

import { expect, test } from 'vitest';
import { countUnansweredConnections } from '../../source/platform/processes.ts';

const row = (port: string, peer: string, state: string, tail: string): string =>
  `   1: 0100007F:${port} ${peer} ${state} 00000000:00000000 00:00000000 00000000  8080        0 83301 1 00000000ce9e3ded ${tail}`;
const listener = row('0BB8', '00000000:0000', '0A', '100 0 0 10 0');

test.each([
  ['a request without a reply', '0BB8', '20 4 30 10 -1', 1],
  ['a prompt reply', '0BB8', '20 4 31 10 -1', 0],
  ['a reply that has widened the window', '0BB8', '20 4 24 14 -1', 0],
  ['no request', '0BB8', '20 0 0 10 -1', 0],
  ['an outgoing connection', '8192', '20 4 30 10 -1', 0],
])('%s', (_, port, tail, expected) => {
  expect(countUnansweredConnections(`${listener}\n${row(port, '0100007F:DF30', '01', tail)}`)).toBe(expected);
});

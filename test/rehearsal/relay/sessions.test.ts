import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { StackError } from '../../../source/base/errors.ts';
import { authMethods } from '../../../source/base/ssl-modes.ts';
import { maxHeadBytes } from '../../../source/systems/contract/relay/messages.ts';
import type { RelayedStatement, RelayLink, RelaySession } from '../../../source/systems/contract/relay/types.ts';
import { redirectUrl } from '../../../source/systems/contract/relay/urls.ts';
import { PostgresRelaySession } from '../../../source/systems/postgres/relay/session.ts';
import { toSqlShape } from '../../../source/systems/postgres/relay/shape.ts';
import { encodeMessage } from '../../../source/systems/postgres/relay/wire.ts';
import { parseWriteCommands } from '../../../source/systems/redis/relay/commands.ts';
import { RedisRelaySession } from '../../../source/systems/redis/relay/session.ts';
import { formatBlob } from '../../../source/systems/redis/relay/wire.ts';

/** What the client sends, what the server answers, and the statements whose answers have data. */
type Exchange = readonly [request: string, answer: string, withData: readonly string[]];

/** Each message is its type and its body. */
const messages = (...texts: string[]): string =>
  texts.map((text) => encodeMessage(text.charAt(0), text.slice(1)).toString('latin1')).join('');
const command = (...words: string[]): string => `*${words.length}\r\n${words.map(formatBlob).join('')}`;
const execute = (name: string): string[] => [`B\0${name}\0\0\0\0\0\0\0`, 'E\0\0\0\0\0'];
const long = 'x'.repeat(maxHeadBytes + 10);

const postgresExchanges: readonly Exchange[] = [
  [messages('Qselect 1\0'), messages('Tt', `D${long}`, 'CSELECT 0\0', 'ZI'), ['select 1']],
  [
    messages('Pa\0one\0', 'Pb\0two\0', ...execute('a'), ...execute('b'), 'S'),
    messages('1', '1', '2', 'CUPDATE 0\0', '2', 'Nn', 'CUPDATE 1\0', 'ZT'),
    ['two'],
  ],
  [
    messages('P\0bad\0', ...execute(''), ...execute(''), 'S', 'Qnext\0'),
    messages('Ee', 'ZI', 'CDELETE 2\0', 'ZI'),
    ['next'],
  ],
  [
    messages('P\0copy\0', ...execute(''), 'S', `d${long}`, 'c', 'S'),
    messages('1', '2', 'Gg', 'CCOPY 3\0', 'ZI'),
    ['copy'],
  ],
  ['', messages('Anotification'), []],
];
const redisExchanges: readonly Exchange[] = [
  [command('get', 'a') + command('get', 'b'), `$-1\r\n${formatBlob(`\r\n${long}`)}`, ['GET b']],
  [command('multi') + command('set', 'a', long) + command('exec'), '+OK\r\n+QUEUED\r\n*1\r\n+OK\r\n', ['EXEC']],
  [
    command('hgetall', 'h'),
    '>2\r\n+a\r\n_\r\n|1\r\n+k\r\n,1.5\r\n%1\r\n$0\r\n\r\n~2\r\n#t\r\n=5\r\ntxt:a\r\n',
    ['HGETALL h'],
  ],
  ['\r\nincr n\r\n', ':1\r\n', ['INCR n']],
  [command('client', 'reply', 'skip') + command('incr', 'a') + command('incr', 'b'), ':1\r\n', ['INCR b']],
  [
    command('subscribe', 'c') + command('unsubscribe') + command('brpop', 'q', '1'),
    `*3\r\n$9\r\nsubscribe\r\n$1\r\nc\r\n:1\r\n${command('message', 'c', 'm')}*3\r\n$11\r\nunsubscribe\r\n$1\r\nc\r\n:0\r\n*-1\r\n`,
    [],
  ],
];

const protocols = [
  {
    name: 'PostgreSQL',
    start: (link: RelayLink): RelaySession => new PostgresRelaySession(link, authMethods),
    login: ['\0\0\0\x09\0\x03\0\0\0', messages('R\0\0\0\0', 'ZI'), []] as Exchange,
    exchanges: postgresExchanges,
    hugeHeader: 'Q\x30\0\0\0',
  },
  {
    name: 'Redis',
    start: (link: RelayLink): RelaySession => new RedisRelaySession(link, parseWriteCommands(null)),
    login: [command('auth', 'secret'), '+OK\r\n', []] as Exchange,
    exchanges: redisExchanges,
    hugeHeader: '*2\r\n$4\r\necho\r\n$400000000\r\n',
  },
];

describe.each(protocols)('a relayed session of $name', ({ start, login, exchanges, hugeHeader }) => {
  function play(played: readonly Exchange[], sizes: readonly number[], isDemoted = false) {
    const seen = { request: '', answer: '', withData: [] as string[] };
    const session = start({
      toServer: (bytes) => (seen.request += bytes.toString('latin1')),
      toClient: (bytes) => (seen.answer += bytes.toString('latin1')),
      shouldCutBefore: () => false,
      shouldLoseAnswer({ text }, _, hasData) {
        if (hasData) seen.withData.push(text);
        return false;
      },
      cut() {},
      discardAnswers() {},
      onWriteRefused() {},
      onClientName() {},
    });
    session.setDemoted(isDemoted);

    let turn = 0;
    function feed(direction: 'fromClient' | 'fromServer', text: string): void {
      for (let at = 0; at < text.length; turn++) {
        const isInLongValue = text[at] === 'x' && text[at + 1_000] === 'x';
        const size = isInLongValue ? 997 : (sizes[turn % sizes.length] ?? 1);
        session[direction](Buffer.from(text.slice(at, at + size), 'latin1'));
        at += size;
      }
    }
    for (const [request, answer] of [login, ...played]) {
      feed('fromClient', request);
      feed('fromServer', answer);
    }
    return seen;
  }

  const chunkSizes = fc.array(fc.oneof(fc.integer({ min: 1, max: 9 }), fc.integer({ min: 1, max: 200_000 })));

  test('forwards the same bytes and pairs the same answers, wherever the streams are split', async () => {
    const property = fc.property(
      fc.array(fc.constantFrom(...exchanges), { maxLength: 6 }),
      chunkSizes,
      (played, sizes) => {
        const all = [login, ...played];
        expect(play(played, sizes)).toEqual({
          request: all.map(([request]) => request).join(''),
          answer: all.map(([, answer]) => answer).join(''),
          withData: all.flatMap(([, , withData]) => withData),
        });
      },
    );
    await fc.assert(property, { examples: [[[...exchanges], [1]]] });
  });

  test('holds back nothing of an endless message but its head', () => {
    const request = hugeHeader + long;
    expect(play([[request, '', []]], [4_096]).request).toHaveLength(login[0].length + request.length);
  });

  test('answers damaged bytes only with the error that closes the connection', async () => {
    const short = exchanges.filter(([request, answer]) => request.length + answer.length < 1_000);
    const property = fc.property(
      fc.constantFrom(...short),
      fc.nat(80),
      fc.nat(255),
      fc.boolean(),
      ([request, answer], at, byte, isDemoted) => {
        const damage = (text: string): string => text.slice(0, at) + String.fromCharCode(byte) + text.slice(at + 1);
        try {
          play([[damage(request), damage(answer), []]], [7], isDemoted);
        } catch (error) {
          expect(error).toBeInstanceOf(StackError);
        }
      },
    );
    await fc.assert(property, { numRuns: 500 });
  });
});

test.each([
  ["/* trace 1 */ insert into t (a, b) values ('x', -2), ($1, $2);", 'insert into t (a, b) values (?)'],
  ['SAVEPOINT "s1403_x7"', 'SAVEPOINT ?'],
  ["alter role app password 'hunter2'", 'alter role app password ?'],
])('the shape of %s has no values', (sql, text) => {
  expect(toSqlShape(sql).text).toBe(text);
});

test.each([
  [
    'postgresql+psycopg://a:b@db/shop?sslmode=verify-full&sslrootcert=ca&connect_timeout=2',
    'postgresql+psycopg://a:b@127.0.0.1:9/shop?sslmode=disable&connect_timeout=2',
  ],
  ['jdbc:postgresql://db:5432/shop?user=a@b&ssl=true', 'jdbc:postgresql://127.0.0.1:9/shop?user=a@b'],
  ['postgres:///shop?host=/tmp&schema=s', 'postgres://127.0.0.1:9/shop?schema=s'],
  ['rediss://:b@cache/3?ssl_cert_reqs=required', 'redis://:b@127.0.0.1:9/3'],
])("redirecting %s keeps the driver's options", (url, expected) => {
  expect(redirectUrl(url, { host: '127.0.0.1', port: 9 })).toBe(expected);
});

test('a query that is fetched in three batches is one statement', () => {
  const statements: RelayedStatement[] = [];
  const ignore = () => {};
  const link: RelayLink = {
    shouldCutBefore(statement) {
      statements.push(statement);
      return false;
    },
    shouldLoseAnswer: () => false,
    toServer: ignore,
    toClient: ignore,
    discardAnswers: ignore,
    cut: ignore,
    onWriteRefused: ignore,
    onClientName: ignore,
  };
  const session = new PostgresRelaySession(link, authMethods);
  const fetchMore = messages('E\0\0\0\0\x02', 'S');
  for (const [request = '', answer = ''] of [
    ['\0\0\0\x09\0\x03\0\0\0', messages('R\0\0\0\0', 'ZI')],
    [messages('P\0select\0', ...execute(''), 'S'), messages('1', '2', 'Da', 'Db', 's', 'ZT')],
    [fetchMore, messages('Dc', 'Dd', 's', 'ZT')],
    [fetchMore, messages('De', 'CSELECT 1\0', 'ZT')],
  ]) {
    session.fromClient(Buffer.from(request, 'latin1'));
    session.fromServer(Buffer.from(answer, 'latin1'));
  }
  expect(statements.map(({ results }) => results.map(({ rows }) => rows))).toEqual([[2, 2, 1]]);
});

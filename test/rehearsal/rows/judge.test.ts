/** Each rule of the judge of rows, on the smallest request that needs it. */
import { expect, test } from 'vitest';
import { withoutRows } from '../trace/programs.ts';
import { added, compare, judge, removed, request, type Scenario, send, updated, withUnread } from './requests.ts';

const insert = (table: string, value = 'a') => send(`INSERT INTO ${table} (note) VALUES ('${value}')`, [table]);
const call = (...tables: string[]) => send('SELECT place_order()', tables);
const set = (assignments: string, tables = ['carts'], where = 'id = 1') =>
  send(`UPDATE carts SET ${assignments} WHERE ${where}`, tables);
const read = () => send('SELECT * FROM carts', []);
const poll = () => send('SELECT * FROM jobs', [], { deliversJob: true });
const order = () => [insert('orders'), added('orders')] as const;
const placeOrder = () => request(...order());
const cart = (before: Record<string, string>, after: Record<string, string>) => updated('carts', before, after);
const step = (amount: number) => cart({ total: '10' }, { total: String(10 + amount) });
const repeat = <Item>(count: number, create: () => Item): Item[] => Array.from({ length: count }, create);

const check = (_: string, scenario: Scenario, expected: string): void => expect(judge(scenario)).toBe(expected);
type Case = [string, Scenario, string];

const locked = () => request(insert('locks'), ...order(), send('DELETE FROM locks', ['locks']));
const keepsLock = (...changes: ReturnType<typeof added>[]): Scenario => ({
  clean: locked,
  cut: request(insert('locks'), ...order(), send('DELETE FROM locks', ['locks']), ...changes),
});
const addToTotal = () => request(set('total = total + 5'), step(5));

test.each<Case>([
  ["another client's row", { clean: placeOrder, cut: request(...order(), added('mail')) }, 'all'],
  [
    'a row in another table',
    { clean: placeOrder, cut: request(...order(), insert('mail'), added('mail')) },
    'unknown; unknown unexpected mail.*',
  ],
  [
    'a logged error',
    { clean: placeOrder, cut: request(...order(), insert('errors'), added('errors')) },
    'all; harmless unexpected errors.* bookkeeping',
  ],
  [
    'a removed log',
    { clean: placeOrder, cut: request(...order(), send('DELETE FROM errors', ['errors']), removed('errors')) },
    'unknown; unknown unexpected errors.*',
  ],
  [
    'a row in a log that is usually updated',
    {
      clean: () => request(...order(), send('UPDATE audit SET seen = true', ['audit'])),
      cut: request(...order(), send('UPDATE audit SET seen = true', ['audit']), added('audit')),
    },
    'unknown; unknown unexpected audit.*',
  ],
  [
    'a row in a cache',
    { clean: placeOrder, cut: request(...order(), insert('cache'), added('cache')) },
    'all; harmless unexpected cache.* cache',
  ],
  [
    'a row in an accepted table',
    { clean: placeOrder, cut: request(...order(), insert('mail'), added('mail')), accepted: ['mail'] },
    'all; harmless unexpected mail.* accepted',
  ],
  [
    "a trigger's row",
    {
      clean: placeOrder,
      cut: request(send("INSERT INTO orders (note) VALUES ('a')", ['orders', 'mail']), added('orders'), added('mail')),
    },
    'unknown; unknown unexpected mail.*',
  ],
  [
    "a read's removal",
    { clean: placeOrder, cut: request(...order(), send('SELECT 1', ['mail']), removed('mail')) },
    'unknown; unknown unexpected mail.*',
  ],
  ['a lock that stays', keepsLock(added('locks')), 'unknown; unknown left locks.*'],
  ['a lock that expires', keepsLock(added('locks', {}, { ttlMs: 5_000 })), 'all'],
  [
    'a lock that stays beside a key that expires',
    keepsLock(added('locks'), added('keys', {}, { ttlMs: 5_000 })),
    'unknown; unknown left locks.*',
  ],
  ['an old lock that is removed', keepsLock(removed('locks')), 'all'],
  [
    'a further column of the usual statement',
    {
      clean: addToTotal,
      cut: request(set('total = total + 5'), cart({ total: '10', state: 'a' }, { total: '15', state: 'b' })),
    },
    'all',
  ],
  [
    'a further column of another statement',
    {
      clean: addToTotal,
      cut: request(
        set('total = total + 5'),
        set("state = 'b'"),
        cart({ total: '10', state: 'a' }, { total: '15', state: 'b' }),
      ),
    },
    'unknown; unknown unexpected carts.state',
  ],
  [
    'a further row of the usual statement',
    { clean: addToTotal, cut: request(set('total = total + 5'), step(5), added('carts')) },
    'unknown; unknown unexpected carts.*',
  ],
  [
    "another client's row in the usual table",
    { clean: placeOrder, cut: request(...order(), added('orders')) },
    'unknown; unknown unexpected orders.*',
  ],
  [
    'the same, while a write to another table is missing',
    { clean: () => request(...order(), insert('mail'), added('mail')), cut: request(...order(), added('orders')) },
    'dropped; unknown unexpected orders.*; damage missing mail.*',
  ],
])('a change that no clean request makes: %s', check);

const addLines = (count: number) => request(call('lines'), ...repeat(count, () => added('lines')));
const addVaryingLines = (index: number) => addLines(2 + index);
const addVaryingStep = (index: number) => request(set('total = total + 5'), step(5 + index));
const addOptionalStep = (index: number) => request(...order(), set('total = total + 5'), step(index));

test.each<Case>([
  ['no row', { clean: addVaryingLines, cut: addLines(0) }, 'dropped; damage missing lines.*'],
  ['fewer rows', { clean: addVaryingLines, cut: addLines(1) }, 'all'],
  ['more rows', { clean: addVaryingLines, cut: addLines(9) }, 'all'],
  ['a larger step', { clean: addVaryingStep, cut: request(set('total = total + 5'), step(20)) }, 'all'],
  ['a step in the other direction', { clean: addVaryingStep, cut: request(set('total = total + 5'), step(-3)) }, 'all'],
  [
    'a text instead of a step',
    { clean: addVaryingStep, cut: request(set('total = total + 5'), cart({ total: '10' }, { total: 'x' })) },
    'all',
  ],
  [
    'a repeated step',
    { clean: addVaryingStep, cut: request(set('total = total + 5'), set('total = total + 5'), step(20)) },
    'repeated; damage repeated carts.total',
  ],
  [
    'a repeated step that may be 0',
    { clean: addOptionalStep, cut: request(...order(), set('total = total + 5'), set('total = total + 5'), step(20)) },
    'repeated; damage repeated carts',
  ],
])('where an amount varies between clean requests, only no row at all or the statements show damage: %s', check);

const toggle = () => set('is_open = NOT is_open');
const toggleOnce = (index: number) =>
  request(toggle(), cart({ is_open: String(index % 2 === 0) }, { is_open: String(index % 2 === 1) }));
const grow = (text: string) => cart({ tags: 'a' }, { tags: text });

test.each<Case>([
  [
    'twice the step from one statement',
    { clean: addToTotal, cut: request(set('total = total + 5'), step(10)) },
    'repeated; damage repeated carts.total',
  ],
  [
    'another step from one statement',
    { clean: addToTotal, cut: request(set('total = total + 5'), step(7)) },
    'unknown; unknown changed carts.total',
  ],
  [
    'three steps from three statements',
    { clean: addToTotal, cut: request(...repeat(3, () => set('total = total + 5')), step(15)) },
    'repeated; damage repeated carts.total',
  ],
  [
    'a text instead of the step',
    { clean: addToTotal, cut: request(set('total = total + 5'), cart({ total: '10' }, { total: 'x' })) },
    'dropped; damage missing carts.total',
  ],
  [
    'two statements that cancel out',
    { clean: addToTotal, cut: request(set('total = total + 5'), set('total = total + 5')) },
    'repeated; damage repeated carts.total',
  ],
  [
    'one statement without an effect',
    { clean: addToTotal, cut: request(set('total = total + 5')) },
    'dropped; damage missing carts.total',
  ],
  [
    'a text that grows by another length',
    {
      clean: () => request(set("tags = tags || 'b'"), grow('ab')),
      cut: request(set("tags = tags || 'b'"), grow('abbbb')),
    },
    'unknown; unknown changed carts.tags',
  ],
  [
    'a switch that is toggled twice',
    { clean: toggleOnce, cut: request(toggle(), toggle()) },
    'repeated; damage repeated carts.is_open',
  ],
  [
    'the same in a failed request',
    { clean: toggleOnce, cut: request(toggle(), toggle()), hasFailed: true },
    'nothing; harmless missing carts.is_open',
  ],
  [
    'a switch that is not toggled',
    { clean: toggleOnce, cut: request(toggle()) },
    'dropped; damage missing carts.is_open',
  ],
  [
    'two inserts without a row',
    { clean: placeOrder, cut: request(insert('orders'), insert('orders')) },
    'dropped; damage missing orders.*',
  ],
  [
    'an insert without a row',
    { clean: placeOrder, cut: request(insert('orders')) },
    'dropped; damage missing orders.*',
  ],
  [
    'fewer different values',
    {
      clean: (index) =>
        request(call('lines'), added('lines', { code: `a${index}` }), added('lines', { code: `b${index}` })),
      cut: request(call('lines'), added('lines', { code: 'c' }), added('lines', { code: 'c' })),
    },
    'all',
  ],
])('a constant amount: %s', check);

const pay = (state: string) => request(insert('orders', state), added('orders', { note: state }));
const payOnce = () => pay('paid');
const runJob = (calls: number, state: string, ...more: ReturnType<typeof send>[]) =>
  request(...more, ...repeat(calls, () => call('jobs')), added('jobs', { state }));
const fetchJob = () => send("UPDATE queue SET taken = 't'", [], { deliversJob: true });

test.each<Case>([
  ['another value', { clean: payOnce, cut: pay('open') }, 'unknown; unknown changed orders.note'],
  ['another value, after one clean request', { clean: payOnce, cut: pay('open'), samples: 1 }, 'all'],
  [
    'a further row, after one clean request',
    { clean: placeOrder, cut: request(...order(), added('orders')), samples: 1 },
    'all',
  ],
  [
    'a repeated insert, after one clean request',
    { clean: placeOrder, cut: request(...order(), ...order()), samples: 1 },
    'repeated; damage repeated orders.*',
  ],
  [
    'another value in a table that is not read',
    { clean: payOnce, cut: withoutRows(pay('open')) },
    'unknown; unknown changed orders',
  ],
  [
    "a worker's repeated function",
    { clean: () => runJob(1, 'done', fetchJob()), cut: runJob(2, 'again', fetchJob()) },
    'unknown; unknown repeated jobs.state opaque',
  ],
  [
    "a worker's repeated function without a sign",
    { clean: () => runJob(1, 'done', fetchJob()), cut: runJob(2, 'done', fetchJob()) },
    'unknown; unknown repeated place_order opaque',
  ],
  [
    'a repeated function',
    { clean: () => runJob(1, 'done'), cut: runJob(2, 'again') },
    'repeated; damage repeated jobs.state',
  ],
  [
    'a repeated function without a sign',
    { clean: () => runJob(1, 'done'), cut: runJob(2, 'done') },
    'all; harmless repeated place_order same-result',
  ],
  [
    "a worker's repeated step without a sign",
    {
      clean: () => request(fetchJob(), set('total = total + 5'), step(5)),
      cut: request(fetchJob(), set('total = total + 5'), set('total = total + 5'), step(5)),
    },
    'all; harmless repeated carts same-result',
  ],
  [
    'a repeated step beside a harmless repetition',
    {
      clean: () =>
        request(insert('carts'), set("state = 'a'"), set('total = total + 5'), added('carts', { total: '5' })),
      cut: request(
        insert('carts'),
        ...repeat(2, () => set("state = 'a'")),
        set("state = 'b'"),
        ...repeat(2, () => set('total = total + 5')),
        added('carts', { total: '10' }),
      ),
    },
    'repeated; damage repeated carts.total',
  ],
  [
    'a repeated insert beside a missing update',
    {
      clean: () => request(insert('carts', 'new'), set("note = 'paid'"), added('carts', { note: 'paid' })),
      cut: request(
        insert('carts', 'new'),
        insert('carts', 'new'),
        added('carts', { note: 'new' }),
        added('carts', { note: 'new' }),
      ),
    },
    'repeated; damage repeated carts.*',
  ],
])('values: %s', check);

const orderWithMail = () => request(...order(), insert('mail'), added('mail'));
const touch = (...tables: string[]) => send("UPDATE users SET state = 'seen'", tables);
const touchAndOrder = () => request(touch('users'), ...order());
const callAndOrder =
  (...tables: string[]) =>
  () =>
    request(call(...tables), ...order());
const failed = (clean: Scenario['clean'], cut: Scenario['cut']): Scenario => ({ clean, cut, hasFailed: true });
const enqueue = () => request(insert('jobs', 'paws7'), ...order(), send('DELETE FROM jobs', ['jobs']), poll());
const sometimesMails = (index: number) =>
  index === 0 ? request(...order(), insert('mail'), added('mail', { to: 'ann' })) : placeOrder();

test.each<Case>([
  ['nothing', failed(orderWithMail, request()), 'nothing; harmless missing orders.*; harmless missing mail.*'],
  ['one of two rows', failed(orderWithMail, placeOrder()), 'partial; damage missing mail.*'],
  ['a write that leaves no row', failed(touchAndOrder, request(touch('users'))), 'partial; damage missing orders.*'],
  [
    'a write that is taken back',
    failed(touchAndOrder, request(touch('users'), send('DELETE FROM users', ['users']))),
    'unknown; unknown missing orders.* opaque',
  ],
  [
    'a write beside one that takes another back',
    failed(touchAndOrder, request(touch('users'), send('DELETE FROM mail', []))),
    'partial; damage missing orders.*; unknown unexpected mail',
  ],
  [
    'a write that is repeated',
    failed(touchAndOrder, request(touch('users'), touch('users'))),
    'partial; damage missing orders.*; harmless repeated users same-result',
  ],
  [
    'a write with another value',
    failed(touchAndOrder, request(send("UPDATE users SET state = 'gone'", ['users']))),
    'partial; damage missing orders.*',
  ],
  ['a function that reaches no table', failed(callAndOrder(), request(call())), 'nothing; harmless missing orders.*'],
  [
    'a function that reaches a table',
    failed(callAndOrder('stock'), request(call('stock'))),
    'unknown; unknown missing orders.* opaque',
  ],
  [
    'a function, while no table can be read',
    failed(callAndOrder(), withUnread(request(call()), '*')),
    'unknown; unknown missing orders opaque',
  ],
  [
    'a function, while the other table cannot be read',
    failed(callAndOrder(), withUnread(request(call()), 'orders')),
    'nothing; harmless missing orders',
  ],
  [
    'a function on a server whose rows never change',
    failed(
      () => request(send('SELECT place_order()', [], { server: 1 }), ...order()),
      request(send('SELECT place_order()', [], { server: 1 })),
    ),
    'unknown; unknown missing orders.* opaque',
  ],
  [
    'a function, beside the rows of two servers',
    failed(() => request(call(), ...order(), added('mail', {}, { server: 1 })), request(call())),
    'nothing; harmless missing orders.*; harmless missing mail.*',
  ],
  [
    'a row that only some requests add',
    failed(sometimesMails, request(insert('mail'), added('mail', { to: 'bob' }))),
    'nothing; harmless missing orders.*',
  ],
  [
    'such a row with the id',
    failed(sometimesMails, request(insert('mail'), added('mail', { to: 'paws7' }))),
    'partial; damage missing orders.*',
  ],
  ["another client's row", failed(placeOrder, request(added('mail'))), 'nothing; harmless missing orders.*'],
  [
    'a job with the id',
    failed(enqueue, request(insert('jobs', 'paws7'), added('jobs', { note: 'paws7' }))),
    'unknown; unknown left jobs.*; harmless missing orders.*',
  ],
  [
    'a row in another table',
    failed(placeOrder, request(insert('mail'), added('mail'))),
    'unknown; harmless missing orders.*; unknown unexpected mail.*',
  ],
  [
    'a function, without its cache',
    failed(() => request(call('stock'), ...order(), insert('cache'), added('cache')), request(call('stock'))),
    'unknown; unknown missing orders.* opaque; harmless missing cache.* cache',
  ],
])('a failed request leaves %s', check);

const fillCache = () => request(insert('cache'), added('cache'));

test.each<Case>([
  ['its only write, to a cache', { clean: fillCache, cut: request() }, 'dropped; damage missing cache.*'],
  [
    'the same beside an accepted write that only some make',
    {
      clean: (index) => (index === 0 ? request(insert('cache'), added('cache'), insert('mail')) : fillCache()),
      cut: request(),
      accepted: ['mail'],
    },
    'dropped; damage missing cache.*',
  ],
  [
    'its only write, to an accepted table',
    { clean: placeOrder, cut: request(), accepted: ['orders'] },
    'nothing; harmless missing orders.* accepted',
  ],
  [
    'a row that one clean request could not read',
    {
      clean: (index) => (index === 0 ? withUnread(orderWithMail(), 'mail') : orderWithMail()),
      cut: placeOrder(),
    },
    'dropped; damage missing mail.*',
  ],
  [
    'a row in a schema, which no reading links to its statement',
    {
      clean: () => request(...order(), send('INSERT INTO mail DEFAULT VALUES', []), added('public.mail')),
      cut: placeOrder(),
    },
    'dropped; damage missing public.mail.*',
  ],
  [
    'a write whose table is unknown',
    { clean: () => request(...order(), touch()), cut: placeOrder() },
    'dropped; damage missing users',
  ],
  ['a write that never changes a row', { clean: touchAndOrder, cut: placeOrder() }, 'dropped; damage missing users'],
])('an acknowledged request lacks %s', check);

/** A cart is added, and then updated. The cut request omits the update, but its row is the usual one. */
function omitUpdate(
  where: (index: number) => string,
  toRow: (index: number) => Record<string, string>,
  value = (_: number) => 'paid',
): Scenario {
  return {
    clean: (index) =>
      request(insert('carts'), set(`state = '${value(index)}'`, ['carts'], where(index)), added('carts', toRow(index))),
    cut: request(insert('carts'), added('carts', toRow(7))),
  };
}

const paid = () => ({ state: 'paid' });
const fresh = (index: number) => ({ state: `code${index}` });
const ownRow = (index: number) => `id = ${index}`;
const twoUpdates = (index: number) => [
  set(`state = 'first'`, ['carts', 'stock'], ownRow(index)),
  set(`state = 'code${index}'`, ['carts', 'stock'], ownRow(index)),
];

test.each<Case>([
  ['of its own row', omitUpdate(ownRow, paid), 'all'],
  ['of the row with its id', omitUpdate(() => "shop = 1 AND ref = 'paws7'", paid), 'all'],
  ['of a fixed row', omitUpdate(() => 'id = 1', paid), 'dropped; damage missing carts'],
  [
    'of a fixed row with a new value',
    omitUpdate(
      () => 'id = 1',
      paid,
      (index) => `code${index}`,
    ),
    'dropped; damage missing carts',
  ],
  ['of a value that always differs', omitUpdate(ownRow, fresh), 'dropped; damage missing carts'],
  [
    'beside another of its kind',
    {
      clean: (index) => request(insert('carts'), ...twoUpdates(index), added('carts', fresh(index))),
      cut: request(insert('carts'), ...twoUpdates(7).slice(1), added('carts', fresh(7))),
    },
    'all',
  ],
  [
    'of a column that never changes',
    {
      clean: (index) => request(set('total = total + 5'), set("state = 'paid'", ['carts'], ownRow(index)), step(5)),
      cut: addToTotal(),
    },
    'dropped; damage missing carts',
  ],
  [
    'of a column that another statement has changed',
    {
      clean: () => request(set('total = total + 5'), set('total = 15'), step(5)),
      cut: addToTotal(),
    },
    'all',
  ],
])('the rows are the usual ones without an update %s', check);

/** The cut request sends the statements twice, but its rows are those of a clean one. */
function sendTwice(
  create: () => ReturnType<typeof send>,
  change: (index: number) => ReturnType<typeof added>[] = () => [],
): Scenario {
  return {
    clean: (index) => request(...order(), create(), ...change(index)),
    cut: request(...order(), create(), read(), create(), ...change(1)),
  };
}

const varyingStep = (table: string) => (index: number) => [updated(table, { sold: '0' }, { sold: String(1 + index) })];
const tick = (index: number) => [cart({ due: '2030-01-01 00:00:00' }, { due: `2030-01-01 00:00:0${1 + index}` })];
const withTrigger = () => set("state = 'paid'", ['carts', 'stock']);

test.each<Case>([
  ['a value', sendTwice(() => set("state = 'paid'")), 'all; harmless repeated carts same-result'],
  ['a value, with a trigger that never writes', sendTwice(withTrigger), 'all; harmless repeated carts same-result'],
  [
    "a value, with a trigger's constant step",
    sendTwice(withTrigger, () => varyingStep('stock')(0)),
    'all; harmless repeated carts same-result',
  ],
  [
    "a value, with a trigger's varying step",
    sendTwice(withTrigger, varyingStep('stock')),
    'unknown; unknown repeated carts opaque',
  ],
  [
    'the same in an accepted table',
    { ...sendTwice(withTrigger, varyingStep('stock')), accepted: ['stock'] },
    'all; harmless repeated carts same-result',
  ],
  [
    'a value, without any rows',
    { clean: () => withoutRows(request(withTrigger())), cut: { statements: [...withTrigger(), ...withTrigger()] } },
    'all; harmless repeated carts same-result',
  ],
  [
    'a value, beside a varying step of another column',
    sendTwice(() => set("state = 'paid'"), varyingStep('carts')),
    'unknown; unknown repeated carts opaque',
  ],
  [
    'a value whose own step varies',
    sendTwice(() => set('sold = 1'), varyingStep('carts')),
    'all; harmless repeated carts same-result',
  ],
  [
    'a step',
    sendTwice(
      () => set('total = total + 5'),
      () => [step(5)],
    ),
    'all; harmless repeated carts same-result',
  ],
  [
    "a step, with a trigger's varying step",
    sendTwice(
      () => set('total = total + 5', ['carts', 'stock']),
      (index) => [step(5), ...varyingStep('stock')(index)],
    ),
    'repeated; damage repeated carts',
  ],
  [
    'the same in a cache',
    sendTwice(
      () => set('total = total + 5', ['carts', 'cache']),
      (index) => [step(5), ...varyingStep('cache')(index)],
    ),
    'all; harmless repeated carts same-result',
  ],
  ['a count of attempts', sendTwice(() => set('attempts = attempts + 1')), 'repeated; damage repeated carts'],
  [
    'a count of attempts, with its time',
    sendTwice(() => set('attempts = attempts + 1, updated_at = now()')),
    'repeated; damage repeated carts',
  ],
  [
    'a count of attempts, with a state',
    sendTwice(() => set("attempts = attempts + 1, state = 'taken'")),
    'all; harmless repeated carts same-result',
  ],
  [
    'a count of attempts, with a step',
    sendTwice(() => set('attempts = attempts + 1, total = total + 5')),
    'repeated; damage repeated carts',
  ],
  [
    'a version, with its time',
    sendTwice(() => set('version = version + 1, updated_at = now()')),
    'all; harmless repeated carts same-result',
  ],
  [
    'a step of a clock',
    sendTwice(() => set("due = due + '1 s'", ['carts', 'stock']), tick),
    'repeated; damage repeated carts',
  ],
  [
    'a step of a clock and of a total',
    sendTwice(
      () => set("due = due + '1 s', total = total + 5"),
      (index) => [...tick(index), step(5)],
    ),
    'repeated; damage repeated carts',
  ],
  [
    'a count of attempts, with a clock and a state',
    sendTwice(() => set("attempts = attempts + 1, due = now(), state = 'taken'"), tick),
    'all; harmless repeated carts same-result',
  ],
  [
    'an insert with a clock',
    sendTwice(
      () => send("INSERT INTO carts (due, note) VALUES (now(), 'a')", ['carts']),
      (index) => [...tick(index), added('carts')],
    ),
    'all; harmless repeated carts same-result',
  ],
])('the rows are the usual ones after sending twice %s', check);

/** Sends `state = 'paid'` twice. The cart's table cannot be read in the cut request. */
function sendTwiceUnread(change: (index: number) => ReturnType<typeof added>[], tables = ['carts']): Scenario {
  const pay = () => set("state = 'paid'", tables);
  return {
    clean: (index) => request(...order(), pay(), ...change(index)),
    cut: withUnread(request(...order(), pay(), pay()), 'carts'),
  };
}

function neverRead(table: string, create: () => ReturnType<typeof send>): Scenario {
  return {
    clean: () => withUnread(request(create()), table),
    cut: withUnread(request(create(), create()), table),
  };
}

const asKey = (statements: Statements) => withChange(statements, { exactKey: 'carts' });
const cache = () => updated('cache', { sold: '0' }, { sold: '1' });
const payCart = () => [cart({ state: 'open' }, { state: 'paid' })];
const unproven = 'unknown; unknown repeated carts opaque';
const sameResult = 'all; harmless repeated carts same-result';

test.each<Case>([
  ['its table is never read', neverRead('carts', () => set("state = 'paid'")), unproven],
  ['its server is never read', neverRead('*', () => set("state = 'paid'", [])), unproven],
  ['the readings are of another database', sendTwice(() => set("state = 'paid'", [])), unproven],
  ['its table is accepted', { ...neverRead('carts', () => set("state = 'paid'")), accepted: ['carts'] }, sameResult],
  ['it sets a Redis key', neverRead('*', () => asKey(set("state = 'paid'", []))), sameResult],
  ['clean requests change only its column', sendTwiceUnread(payCart), sameResult],
  [
    'clean requests add a row with a key and a time',
    sendTwiceUnread((index) => [added('carts', { id: `${index + 1}`, state: 'paid', at: '2030-01-01 00:00:00' })]),
    sameResult,
  ],
  ['clean requests raise another column', sendTwiceUnread(() => [...payCart(), step(1)]), unproven],
  [
    'clean requests add a row with a default',
    sendTwiceUnread(() => [added('carts', { state: 'paid', edits: '0' })]),
    unproven,
  ],
  [
    'it reaches a cache',
    sendTwiceUnread(() => [...payCart(), cache()], ['carts', 'cache']),
    'all; harmless missing cache.sold cache; harmless repeated carts same-result',
  ],
])('a value is set twice in rows that cannot be read, and %s', check);

test.each([false, true])(
  'a second value may fire a trigger, unless the catalog rules that out: %s',
  (hasNoTriggers) => {
    const setTo = (state: string) => send(`UPDATE carts SET state = '${state}'`, ['carts'], { hasNoTriggers });
    const clean = () => withUnread(request(setTo('paid')), 'carts');
    const { differences } = compare({ clean, cut: withUnread(request(setTo('paid'), setTo('sent')), 'carts') });
    expect(differences).toMatchObject([{ kind: 'repeated', weight: 'unknown' }]);
    expect(differences[0]?.mayFireTrigger).toBe(hasNoTriggers ? undefined : true);
  },
);

const omit = (create: () => ReturnType<typeof send>): Scenario => ({
  clean: (index) =>
    request(
      insert('carts'),
      send(create()[0]?.sql ?? '', ['carts', 'stock']),
      added('carts', { ref: 'paws7' }),
      ...tick(index),
    ),
  cut: request(insert('carts'), added('carts', { ref: 'paws7' }), ...tick(1)),
});
const ownCart = "ref = 'paws7'";

test.each<Case>([
  ['a clock', omit(() => set('due = now()', [], ownCart)), 'dropped; damage missing carts'],
  ['a clock and a state', omit(() => set("due = now(), state = 'paid'", [], ownCart)), 'all'],
  ['the steps of a clock and of a total', omit(() => set("due = due + '1 s', total = total + 5", [], ownCart)), 'all'],
  ['a number of attempts', omit(() => set('attempts = 1', [], ownCart)), 'dropped; damage missing carts'],
])('a missing update is damage unless the rows could show it: %s', check);

type Statements = ReturnType<typeof send>;

function withChange(statements: Statements, change: Partial<Statements[number]['changes'][number]>): Statements {
  return statements.map((sent) => ({ ...sent, changes: sent.changes.map((other) => ({ ...other, ...change })) }));
}

const countAttempt = (...tables: string[]) => set('attempts = attempts + 1', ['carts', ...tables]);
const newState = () => cart({ state: 'a' }, { state: 'b' });
const setTotal = (total: number) => set(`total = ${total}`);
const setState = () => set("state = 'a'");
const insertMail = () => send('INSERT INTO mail DEFAULT VALUES', ['orders']);
const setDue = (second: number) =>
  withChange(set(`due = '2030-01-01 00:00:0${second}'`, ['carts', 'stock'], ownCart), { times: [second] });
const addFrom = (total: number, amount: number) => cart({ total: String(total) }, { total: String(total + amount) });
const touchUncounted = () => withChange(touch('users'), { isCounted: false });

test.each<Case>([
  [
    'a further column beside a repeated count',
    {
      clean: () => request(...order(), countAttempt()),
      cut: request(...order(), countAttempt(), countAttempt(), newState()),
    },
    'repeated; unknown unexpected carts.state; damage repeated carts',
  ],
  [
    "a cache's second row beside a repeated count",
    {
      clean: () => request(...order(), countAttempt('cache'), added('cache')),
      cut: request(...order(), countAttempt('cache'), countAttempt('cache'), added('cache'), added('cache')),
    },
    'repeated; harmless repeated cache.* cache; damage repeated carts',
  ],
  [
    'a further column beside a value that is calculated twice',
    {
      clean: (index) => request(setTotal(5), ...varyingStep('carts')(index)),
      cut: request(setTotal(6), read(), setTotal(7), ...varyingStep('carts')(1), newState()),
    },
    'repeated; unknown unexpected carts.state; damage repeated carts',
  ],
  [
    'a further row beside a missing function',
    {
      clean: () => request(call('carts'), setState(), ...order()),
      cut: request(setState(), ...order(), added('carts')),
    },
    'unknown; unknown unexpected carts.*; unknown missing place_order opaque',
  ],
  [
    'a possible copy beside another value',
    {
      clean: () => request(insert('carts'), setState(), setTotal(5), added('carts', { total: '5' })),
      cut: request(
        insert('carts'),
        set("state = 'b'"),
        setTotal(6),
        read(),
        setTotal(7),
        added('carts', { total: '7' }),
      ),
    },
    'unknown; unknown changed carts.total possible-copy',
  ],
  [
    "the same in a worker's key",
    {
      clean: () =>
        request(fetchJob(), call('carts'), asKey(setState()), asKey(setTotal(5)), added('carts', { total: '5' })),
      cut: request(
        fetchJob(),
        call('carts'),
        ...[set("state = 'b'"), setTotal(6), read(), setTotal(7)].map(asKey),
        added('carts', { total: '7' }),
      ),
    },
    'unknown; unknown changed carts.total possible-copy',
  ],
  [
    'a key that is rewritten without a worker',
    {
      clean: () => request(call('carts'), asKey(setState()), added('carts', { state: 'a' })),
      cut: request(call('carts'), asKey(set("state = 'b'")), asKey(set("state = 'c'")), added('carts', { state: 'c' })),
    },
    'unknown; unknown changed carts.state',
  ],
  [
    'a repeated insert whose own table cannot be read',
    {
      clean: () => request(insertMail(), added('orders'), added('mail')),
      cut: withUnread(request(insertMail(), insertMail(), added('orders')), 'mail'),
    },
    'repeated; damage repeated mail',
  ],
  [
    'a missing update of a new value, which has a trigger',
    {
      clean: (index) =>
        request(insert('carts'), set("state = 'a'", ['carts', 'stock'], ownCart), added('carts', fresh(index))),
      cut: request(insert('carts'), added('carts', fresh(7))),
    },
    'dropped; damage missing carts',
  ],
  ['a missing time', omit(() => setDue(1)), 'dropped; damage missing carts'],
  [
    'a time that is set back',
    {
      clean: (index) => request(setDue(5), ...tick(index)),
      cut: request(setDue(5), setDue(1), ...tick(1)),
    },
    'repeated; damage repeated carts',
  ],
  [
    'three steps of a total that varies',
    {
      clean: (index) => request(set('total = total + 5'), addFrom(5 * index, 5)),
      cut: request(...repeat(3, () => set('total = total + 5')), addFrom(15, 15)),
    },
    'repeated; damage repeated carts.total',
  ],
  [
    'a missing row that no write explains',
    { clean: () => request(read(), added('orders')), cut: request(read()) },
    'dropped; damage missing orders.*',
  ],
  [
    'a failed request whose insert only sometimes leaves a row',
    failed(
      (index) => request(insert('mail'), ...order(), ...repeat(index, () => added('mail'))),
      request(insert('mail')),
    ),
    'partial; damage missing orders.*',
  ],
  [
    'a failed request whose write has no count of rows',
    failed(() => request(touchUncounted(), ...order()), request(touchUncounted())),
    'partial; damage missing orders.*',
  ],
  [
    'a failed request whose job is its only write',
    failed(() => request(insert('jobs'), send('DELETE FROM jobs', ['jobs']), added('jobs')), request(insert('jobs'))),
    'partial; damage missing jobs.*',
  ],
  [
    "a cache's new row beside a value that is calculated twice",
    {
      clean: (index) => request(set('total = 5', ['carts', 'cache']), ...varyingStep('carts')(index)),
      cut: request(
        setTotal(6),
        read(),
        set('total = 7', ['carts', 'cache']),
        ...varyingStep('carts')(1),
        added('cache'),
      ),
    },
    'repeated; harmless unexpected cache.* cache; damage repeated carts',
  ],
  [
    'a repeated step whose columns are not known to be adjusted',
    sendTwice(() => withChange(set('total = total + 5'), { adjusted: [] })),
    'repeated; damage repeated carts',
  ],
  [
    'a repeated insert of a new value, with its attempts',
    sendTwice(
      () => withChange(insert('carts'), { columns: ['attempts', 'state'] }),
      (index) => [added('carts', fresh(index))],
    ),
    'repeated; damage repeated carts',
  ],
])('nothing hides %s', check);

test('one clean request does not tell which values of a statement are usual', () => {
  expect(judge({ clean: () => withoutRows(payOnce()), cut: withoutRows(pay('open')), samples: 1 })).toBe('all');
});

test('whole rows come before columns, and both before statements', () => {
  const clean = () =>
    request(set('total = total + 5'), step(5), touch('users'), ...order(), insert('mail'), added('mail'));
  const { differences } = compare({ clean, cut: request() });
  expect(differences.map(({ target }) => target)).toEqual(['orders', 'mail', 'carts', 'users']);
});

test('a difference of the rows names the statement that writes them, if there is one', () => {
  const clean = () => request(...order(), insert('mail'), added('mail'), added('stock'));
  const { differences, committed } = compare({
    clean,
    cut: request(insert('orders'), insert('orders'), insert('mail')),
  });
  expect(differences.map(({ target, statement }) => [target, /orders|mail|^$/.exec(statement)?.[0]])).toEqual([
    ['orders', 'orders'],
    ['mail', 'mail'],
    ['stock', ''],
  ]);
  expect(committed).toEqual(['INSERT orders', 'INSERT mail']);
});

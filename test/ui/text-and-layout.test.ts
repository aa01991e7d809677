import stringWidth from 'string-width';
import { describe, expect, test } from 'vitest';
import { createTextFilter, fuzzyScore } from '../../source/text/filter.ts';
import { toAsciiText } from '../../source/text/plain-table.ts';
import { alignLeftAndRight, paintLine, span } from '../../source/text/spans.ts';
import { sparkline } from '../../source/text/sparkline.ts';
import { type Column, createTableSection, leftAlignedColumn, type SortOrder } from '../../source/text/table.ts';
import {
  padToWidth,
  sanitizeText,
  shortenSimilarNames,
  truncateEnd,
  truncateStart,
  wrapText,
} from '../../source/text/text.ts';
import { createTheme } from '../../source/text/theme.ts';

const theme = createTheme({ LANG: 'C.UTF-8' });
const samples = [
  'plain',
  '数据库',
  'a数b',
  '😀😀',
  'e\u0301te\u0301',
  '👩‍👩‍👧 family',
  'x'.repeat(5000),
  '',
  '▁▂▃ │',
  'tab\there',
];

describe('text', () => {
  test('is padded to exactly the requested width for any input', () => {
    for (const sample of samples) {
      for (let columns = 0; columns < 12; columns += 1)
        expect(stringWidth(padToWidth(sanitizeText(sample), columns))).toBe(columns);
    }
  });

  test('is truncated with an ellipsis only if it is too long', () => {
    expect(truncateEnd('abcdef', 6)).toBe('abcdef');
    expect(truncateEnd('abcdef', 5)).toBe('abcd…');
    expect(truncateEnd('数据库', 5)).toBe('数据…');
    expect(truncateEnd('数据库', 4)).toBe('数…');
    expect(truncateStart('abcdef', 6)).toBe('abcdef');
    expect(truncateStart('abcdef', 5)).toBe('…cdef');
    expect(truncateStart('a数据库', 6)).toBe('…据库');
  });

  test('wraps between words, and inside a word that is too long', () => {
    expect(wrapText('one two three', 8)).toEqual(['one two', 'three']);
    expect(wrapText('abcdefghij', 4)).toEqual(['abcd', 'efgh', 'ij']);
    expect(wrapText('short', 80)).toEqual(['short']);
    expect(wrapText('日本語の文', 5)).toEqual(['日本', '語の', '文']);
    expect(wrapText('a abcdefghij b cd e', 4, 'keep')).toEqual(['a', 'abcdefghij', 'b cd', 'e']);
  });

  test('has escape sequences and control characters removed', () => {
    expect(sanitizeText('a\u001b[31mb\u0007\u0000c\u202ed')).toBe('abcd');
  });
});

describe('lines', () => {
  test('have exactly the requested width', () => {
    for (const columns of [1, 5, 20, 80]) {
      expect(stringWidth(paintLine([span('数据'), span('bold', 'strong'), span('x'.repeat(30))], columns, theme))).toBe(
        columns,
      );
      expect(stringWidth(paintLine(alignLeftAndRight([span('left')], [span('right')], columns), columns, theme))).toBe(
        columns,
      );
    }
  });
});

describe('tables', () => {
  type Row = { readonly name: string; readonly value: number | null };
  const columns: readonly Column<Row>[] = [
    {
      id: 'name',
      title: 'NAME',
      kind: 'identity',
      width: 6,
      priority: 9,
      cell: (row) => row.name,
      sort: (row) => row.name,
    },
    { id: 'extra', title: 'EXTRA', kind: 'figure', width: 6, priority: 1, cell: () => 'x' },
    {
      id: 'value',
      title: 'V',
      kind: 'figure',
      width: 4,
      priority: 5,
      cell: (row) => String(row.value),
      sort: (row) => row.value,
    },
  ];
  const rows = [
    { name: 'b10', value: 2 },
    { name: 'b9', value: null },
    { name: 'a', value: 11 },
  ];
  const table = (sort?: { column: string; descending: boolean }) =>
    createTableSection({ columns, rows, key: (row) => row.name, problemMessages: () => null, sort });
  const text = (spans: readonly { text: string }[]) => spans.map((part) => part.text).join('');

  test('drop the least important column when narrow, and never exceed the width', () => {
    expect(text(table().header(40))).toMatch(/NAME.*EXTRA.*V/);
    expect(text(table().header(14))).toMatch(/NAME.*V/);
    expect(text(table().header(14))).not.toMatch(/EXTRA/);
    for (let width = 6; width < 60; width += 1) {
      expect(stringWidth(text(table().header(width))), `${width}`).toBeLessThanOrEqual(width);
      expect(stringWidth(text(table().row(0, width)))).toBe(stringWidth(text(table().header(width))));
    }
  });

  test('sort numerically and in natural name order, with missing values last in both directions', () => {
    expect(table({ column: 'name', descending: false }).keys).toEqual(['a', 'b9', 'b10']);
    expect(table({ column: 'value', descending: false }).keys).toEqual(['b10', 'a', 'b9']);
    expect(table({ column: 'value', descending: true }).keys).toEqual(['a', 'b10', 'b9']);
    expect(table({ column: 'gone', descending: true }).keys).toEqual(['b10', 'b9', 'a']);
  });

  test('sort names ascending and numbers descending by default', () => {
    expect(table().sortable).toEqual([
      { column: 'name', title: 'NAME', descending: false },
      { column: 'value', title: 'V', descending: true },
    ]);
  });

  test('fit the sort arrow even if the title fills its column', () => {
    const wide = columns.map((column) => (column.id === 'name' ? column : { ...column, title: 'FULL', width: 4 }));
    for (const width of [16, 44, 80]) {
      const sortedBy = (sort?: SortOrder) =>
        createTableSection({ columns: wide, rows, key: (row) => row.name, problemMessages: () => null, sort }).header(
          width,
        );
      expect(text(sortedBy({ column: 'value', descending: true }))).toMatch(/^NAME +FULL *↓FULL$/);
      expect(stringWidth(text(sortedBy({ column: 'value', descending: true })))).toBe(stringWidth(text(sortedBy())));
    }
  });

  test('show the longest problem wording that fits', () => {
    const withProblems = createTableSection({
      columns,
      rows,
      key: (row) => row.name,
      problemMessages: () => [span('a long story'), span('short')],
      sort: undefined,
    });
    expect(text(withProblems.row(0, 40))).toMatch(/a long story/);
    expect(text(withProblems.row(0, 14))).toMatch(/short/);
  });
});

test('a sparkline downsamples, leaves gaps for missing values and stays flat for small ones', () => {
  expect(sparkline([0, 5, 10], 3, 3, 10).text).toBe('▁▃▅');
  expect(sparkline([0, 1, 0.5], 3, 3, 10).text).toBe('▁▁▁');
  expect(sparkline([10, null, 10], 3, 3, 10).text).toBe('▅ ▅');
  expect(sparkline([0, 0, 10, 10], 4, 2, 10).text).toBe('▁▅');
  expect(sparkline([10], 60, 10, 10).text).toBe('         ▅');
});

describe('filters', () => {
  test('match as text, or as a regular expression if they look like one', () => {
    expect(createTextFilter('ETCD').matches('paws-etcd1')).toBe(true);
    expect(createTextFilter('^etcd').matches('paws-etcd1')).toBe(false);
    expect(createTextFilter('a.c').matches('a.c')).toBe(true);
    expect(createTextFilter('').matches('')).toBe(true);
  });

  test('match an invalid expression as text and report the error', () => {
    const filter = createTextFilter('a(');
    expect(filter.matches('xa(y')).toBe(true);
    expect(filter.matches('xay')).toBe(false);
    expect(filter.error).toMatch(/Unterminated group/);
  });

  test('fuzzy matches need all letters in sequence and prefer prefixes', () => {
    expect(fuzzyScore('xyz', 'hold')).toBeNull();
    expect(fuzzyScore('ho', 'hold') ?? 0).toBeGreaterThan(fuzzyScore('ho', 'show other') ?? 0);
  });
});

test('the locale selects the glyphs: LC_ALL overrides LC_CTYPE, which overrides LANG', () => {
  expect(createTheme({ LANG: 'en_US.UTF-8' }).ascii).toBe(false);
  expect(createTheme({ LANG: 'en_US.UTF-8', LC_ALL: 'C' }).ascii).toBe(true);
  expect(createTheme({ LANG: 'C', LC_CTYPE: 'C.utf8' }).ascii).toBe(false);
  expect(createTheme({ LANG: '' }).ascii).toBe(process.platform !== 'darwin');
});

test('a line keeps its width when converted to ASCII', () => {
  const { encode } = createTheme({ LANG: 'C' });
  expect(encode('│ ★ 数 ▁█ – …')).toBe('| * ?? _# - ~');
});

test('a narrow table drops an empty column before one of lower priority', () => {
  const column = (id: 'name' | 'notes' | 'query', priority: number) =>
    leftAlignedColumn<Record<typeof id, string>>(id, id, 8, priority, {
      cell: (row) => row[id],
      sort: (row) => row[id],
    });
  const columns = [column('name', 3), column('notes', 2), column('query', 1)];
  const titlesWith = (notes: string) =>
    createTableSection({ columns, rows: [{ name: 'a', notes, query: 'b' }], key: ({ name }) => name })
      .header(20)
      .map(({ text }) => text.trim());
  expect(titlesWith('')).toEqual(['name', 'query']);
  expect(titlesWith('locked')).toEqual(['name', 'notes']);
});

test.each([
  [
    ['billing-worker-emails', 'billing-worker-reports'],
    ['bil…-emails', 'bi…-reports'],
  ],
  [
    ['notifications-1', 'notifications-2'],
    ['notifica…-1', 'notifica…-2'],
  ],
  [
    ['acme-platform-orders-service', 'acme-platform-users-service'],
    ['a…-orders-…', 'a…-users-s…'],
  ],
  [
    ['notifications', 'notifications-worker'],
    ['notificati…', 'not…-worker'],
  ],
  [
    ['payments-api-1', 'payments-api-2', 'payments-web-1'],
    ['paym…-api-1', 'paym…-api-2', 'paym…-web-1'],
  ],
  [['orders-service', 'orders-service', 'users-service', 'db'], []],
])('long names stay distinct: %j', (names, expected) => {
  expect([...shortenSimilarNames(names, 11).values()]).toEqual(expected);
});

test('ASCII substitutes keep the width of the text', () => {
  expect(toAsciiText('数据 é e\u0301 →')).toBe('???? ? e >');
});

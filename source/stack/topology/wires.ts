/** One horizontal line that joins sources to targets, given by their columns. */
export type Wire = { readonly from: readonly number[]; readonly to: readonly number[] };

const [up, down, left, right] = [1, 2, 4, 8];
/** The box-drawing character for each sum of directions. */
const glyphs = ' │││─╯╮┤─╰╭├─┴┬┼';

/** Draws each wire in a row of its own. Sources are above these rows. */
export function drawWires(wires: readonly Wire[], targets: 'above' | 'below', minRows: number): readonly string[] {
  const rows = Array.from({ length: Math.max(minRows, wires.length) }, (): number[] => []);
  const add = (row: number[], column: number, directions: number): void => {
    row[column] = (row[column] ?? 0) | directions;
  };
  for (const [own, { from, to }] of wires.entries()) {
    const [first, last] = [Math.min(...from, ...to), Math.max(...from, ...to)];
    for (const [index, row] of rows.entries()) {
      const [rising, falling] = targets === 'above' ? [[...from, ...to], []] : [from, to];
      if (index <= own) for (const column of rising) add(row, column, index === own ? up : up | down);
      if (index >= own) for (const column of falling) add(row, column, index === own ? down : up | down);
      for (let column = first; index === own && column <= last; column += 1)
        add(row, column, (column > first ? left : 0) | (column < last ? right : 0));
    }
  }
  return rows.map((row) => Array.from(row, (directions = 0) => glyphs[directions]).join(''));
}

/** Groups links into wires. Sources with the same targets share one. */
export function bundleWires(links: readonly { readonly from: number; readonly to: number }[]): readonly Wire[] {
  const bySource = [...Map.groupBy(links, ({ from }) => from)].map(([from, own]) => ({
    from,
    to: [...new Set(own.map(({ to }) => to))].sort((a, b) => a - b),
  }));
  const alike = [...Map.groupBy(bySource, ({ to }) => to.join()).values()];
  return alike.map((sources) => ({ from: sources.map(({ from }) => from), to: sources[0]?.to ?? [] }));
}

/** Decides which columns of a table are shown, and how wide, both on the screen and in the output of commands. */

/** A column gets at least `width` or is left out. Those with a higher `priority` are placed first. */
export type ColumnSize = { readonly width: number; readonly maxWidth: number; readonly priority: number };

export const totalWidthOf = (columns: readonly Pick<ColumnSize, 'width'>[], gap: number): number =>
  columns.reduce((sum, { width }) => sum + width + gap, -gap);

/** Returns the columns that fit in `room`, in their own order. They share the spare width from left to right. */
export function fitColumns<Column extends ColumnSize>(all: readonly Column[], room: number, gap: number): Column[] {
  // If one does not fit, a narrower column of lower priority may still be placed.
  let chosen: readonly Column[] = [];
  for (const column of all.toSorted((a, b) => b.priority - a.priority)) {
    const withColumn = all.filter((other) => other === column || chosen.includes(other));
    if (chosen.length === 0 || totalWidthOf(withColumn, gap) <= room) chosen = withColumn;
  }

  let spare = room - totalWidthOf(chosen, gap);
  return chosen.map((column) => {
    const growth = Math.max(0, Math.min(spare, column.maxWidth - column.width));
    spare -= growth;
    return { ...column, width: column.width + growth };
  });
}

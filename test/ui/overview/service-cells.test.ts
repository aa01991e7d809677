import { expect, test } from 'vitest';
import type { Link } from '../../../source/model/link.ts';
import type { ContainerRow } from '../../../source/model/report.ts';
import { drawNotes } from '../../../source/ui/overview/service-cells.ts';

test.each([
  ['failing', 'patroni1:5432,patroni2:5432', '✖ patroni'],
  ['failing', 'patroni2:5432', '✖ patroni2'],
  ['connected', 'patroni1:5432,patroni2:5432', '✔ patroni2'],
])('a %s link to %s is noted as %s', (state, address, note) => {
  const link = { state, address, system: 'patroni', member: 'patroni2', problem: null } as Link;
  expect(drawNotes({} as ContainerRow, [link], 0, 0).map(({ text }) => text)).toEqual([note]);
});

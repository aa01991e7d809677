import { expect, onTestFinished, test, vi } from 'vitest';
import { openServerFiles } from '../../../source/systems/postgres/inspection/server-files.ts';
import * as reader from '../../../source/systems/postgres/reader.ts';
import { accessTo } from '../fake-server.ts';

test.each([
  ['/bin/cp', 'false', null],
  ['/bin/cp', 'true', 'does not exist'],
  ['/private/archive', null, 'unknown'],
  ['wal-g', 'false', 'unknown'],
])('if the program is %s and the query returns %s, its defect is %s', async (path, result, defect) => {
  const read = vi.spyOn(reader, 'readPostgresRows').mockResolvedValue([{ result }]);
  onTestFinished(() => read.mockRestore());
  expect(await openServerFiles(accessTo(1, 'patroni')).checkPrograms([{ path }])).toEqual([defect]);
});

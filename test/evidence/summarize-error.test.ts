import { expect, test } from 'vitest';
import { summarizeError } from '../../source/evidence/classify/error-list.ts';

const prefix = 'psycopg2.OperationalError: connection to server at "db" (10.0.0.2), port 5432 failed: ';

test.each([
  [`${prefix}Connection refused`, `${prefix}Connection refused`],
  [`${prefix}FATAL:  role "hunter2" may not come in`, `${prefix}FATAL:  role "…"`],
  ['ValueError: cannot use "hunter2": Connection refused', 'ValueError: cannot use "…": Connection refused'],
])('the summary of %s keeps its reason, and no value', (error, summary) => {
  expect(summarizeError(error)).toBe(summary);
});

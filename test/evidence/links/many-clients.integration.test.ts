import { expect, test } from 'vitest';
import { foreignStackForFile } from '../../helpers/foreign-stack.ts';
import { applicationService, postgresService } from '../errors/application.ts';

const idle = { ...applicationService(''), entrypoint: ['sleep', 'infinity'], stop_signal: 'SIGKILL' };
const names = Array.from({ length: 39 }, (_, index) => `app${10 + index}`);
const services = {
  db: postgresService(),
  ...Object.fromEntries(names.map((name) => [name, idle])),
  last: {
    ...applicationService("setInterval(() => pool.query('select 1').catch(console.error), 500)", 'localhost'),
    stop_signal: 'SIGKILL',
  },
};
const stack = foreignStackForFile('paws-test-many-clients', { 'compose.yaml': JSON.stringify({ services }) });

test('the links and logs of all 40 clients are checked', async () => {
  const { verdict, evidence } = await stack.waitForReport((report) =>
    report.verdict.reasons.some(({ code }) => code === 'containers.link-failed'),
  );
  expect(verdict.reasons).toMatchObject([{ code: 'containers.link-failed', member: 'last' }]);
  expect(evidence?.links?.map(({ client }) => client)).toEqual([...names, 'last']);
  expect(evidence?.unchecked).toEqual([]);
});

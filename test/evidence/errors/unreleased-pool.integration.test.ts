import { expect, test } from 'vitest';
import type { Report } from '../../../source/model/report.ts';
import { foreignStackForFile } from '../../helpers/foreign-stack.ts';
import { applicationService, postgresService } from './application.ts';

/** It sends itself 30 requests, of which the pool can serve ten at a time. */
const createService = (cleanUp: string) =>
  applicationService(`const http = require('http');
    http.createServer(async (request, response) => {
      const client = await pool.connect();
      await client.query('select 1');
      ${cleanUp};
      response.end();
    }).listen(3000, () => {
      for (let sent = 0; sent < 30; sent++) http.get('http://127.0.0.1:3000', (answer) => answer.resume());
    });`);

const services = { db: postgresService(), leaking: createService(''), correct: createService('client.release()') };
const stack = foreignStackForFile('paws-test-unreleased-pool', { 'compose.yaml': JSON.stringify({ services }) });

test('an application that never releases its connections gets a note, and an idle one does not', async () => {
  const listNotes = ({ verdict }: Report) =>
    verdict.reasons.filter(({ code }) => code === 'containers.requests-waiting');
  const report = await stack.waitForReport((latest) => listNotes(latest).length > 0);
  expect(listNotes(report)).toMatchObject([{ member: 'leaking', level: 'ok' }]);
});

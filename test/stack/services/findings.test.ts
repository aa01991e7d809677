import { expect, onTestFinished, test, vi } from 'vitest';
import { StackError } from '../../../source/base/errors.ts';
import { findRefusal } from '../../../source/evidence/classify/refusals.ts';
import { countResponses, type ResponseSecond } from '../../../source/evidence/classify/responses.ts';
import { ServiceRun } from '../../../source/evidence/observe/service-run.ts';
import { ServiceObserver } from '../../../source/evidence/observe/services.ts';
import { OutcomeWatch } from '../../../source/evidence/outcomes.ts';
import { assessContainers } from '../../../source/stack/container-rules.ts';
import { details } from '../../helpers/fake-engine.ts';
import { container, healthySnapshot } from '../../helpers/snapshots.ts';

test('a note on a refused request does not hide that all requests fail', () => {
  const lines = Array.from({ length: 10 }, (_, second) => ({ at: 20_000 + second * 1_000, text: 'GET / 502' }));
  const responses: ResponseSecond[] = [];
  countResponses(responses, lines, 0);
  const text = 'Blocked hosts: web';
  const log = {
    name: 'web',
    details: { container: { ...container('web', null), startedAt: 0 } },
    source: { lines, skewMs: 0 },
    responses,
    reloadedAt: 0,
    lastRefusal: { at: 10_000, text, ...findRefusal(text) },
    redact: String,
  };
  const collector = { listLastErrors: () => [], listClientLogs: () => [log], findCalmSince: () => 0 };
  const now = () => 30_000;
  const symptoms = new OutcomeWatch(collector as never, new ServiceObserver(), now, now).listSymptoms();
  expect(symptoms).toMatchObject([{ code: 'containers.requests-failing', level: 'degraded' }]);
});

test('services with the same problem keep their different fixes', () => {
  const containers = ['a', 'b', 'c', 'd'].map((name) => ({ ...container(name, null), id: name }));
  const services = containers.map((entry) => ({ ...entry, exits: [], networkFix: `connect ${entry.id}` }));
  const { reasons } = assessContainers({ ...healthySnapshot(), containers, evidence: { services } as never });
  expect(reasons.map(({ fix }) => fix)).toEqual(services.map(({ networkFix }) => networkFix));
});

test('sockets that were not read in time are read again before the next routine look', async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const web = details('web');
  const service = { container: { ...web.container, role: null }, details: web, dependents: ['front'] };
  const platform = { control: { command: () => Promise.reject(new StackError('timeout', 'the engine is busy')) } };
  const run = new ServiceRun();
  await run.observe(service, { platform: platform as never, now: Date.now, readEvents: async () => [] });

  expect(run.isDue(service, 60_000)).toBe(false);
  vi.advanceTimersByTime(5_000);
  expect(run.isDue(service, 60_000)).toBe(true);
});

import { deleteOldGeneratedStudents, enrol, readStudent } from './students.ts';

/** Generates a light background load, so that there is traffic to monitor: one write for every three reads. */

const recent: string[] = [];
const recentMax = 50;
const cleanEvery = 500;

export const traffic = { ok: 0, failed: 0, skipped: 0 };

/** Formats the traffic counters in the Prometheus text format. */
export const trafficMetrics = (): string =>
  [
    '# HELP backend_requests_total Requests that the application sent itself; skipped: the one before still hung.',
    '# TYPE backend_requests_total counter',
    ...Object.entries(traffic).map(([result, count]) => `backend_requests_total{result="${result}"} ${count}`),
    '',
  ].join('\n');

async function step(count: number): Promise<void> {
  if (count % cleanEvery === 0) await deleteOldGeneratedStudents();
  const id = recent[Math.floor(Math.random() * recent.length)];
  if (id !== undefined && count % 4 !== 0) {
    await readStudent(id);
    return;
  }
  const student = await enrol(`Student ${count}`, true);
  recent.push(student.id);
  if (recent.length > recentMax) recent.shift();
}

/** `rate` is in requests per second; 0 disables traffic. A request is skipped if the previous one is still running. */
export function startTraffic(rate: number): () => void {
  if (rate === 0) return () => {};
  let busy = false;
  let count = 0;
  const timer = setInterval(() => {
    if (busy) {
      traffic.skipped += 1;
      return;
    }
    busy = true;
    count += 1;
    step(count)
      .then(() => {
        traffic.ok += 1;
      })
      .catch(() => {
        traffic.failed += 1;
      })
      .finally(() => {
        busy = false;
      });
  }, 1000 / rate);
  return () => clearInterval(timer);
}

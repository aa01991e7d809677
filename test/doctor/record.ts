/**
 * Records the doctor's facts of a healthy stack as a fixture, without secrets:
 *
 * `node test/doctor/record.ts PROJECT > test/fixtures/doctor/healthy.json`
 */

import { readMemberFacts } from '../../source/doctor/member-facts.ts';
import { createMonitor } from '../../source/monitor/monitor.ts';
import { openProbe } from '../../source/monitor/probes.ts';
import { connectPlatform } from '../../source/platform/connect.ts';
import type { ContainerDetails } from '../../source/platform/container.ts';
import { runStackDiscovery } from '../../source/systems/find/stack-discovery.ts';

const project = process.argv[2] ?? 'paws';
const connect = () => connectPlatform({ host: null, env: process.env });
const monitor = createMonitor({
  connect,
  discover: (engine, details) => runStackDiscovery(engine, details, { project }),
  openProbe,
  intervalMs: 1_000,
  timeoutMs: 900,
  now: Date.now,
});
monitor.start();
await monitor.refresh();
const view = monitor.store.get();
await monitor.stop();
if (view === null || view.report.verdict.level !== 'ok') throw new Error(`${project} is not healthy`);

const engine = await connect();
const all = await engine.list();
const { access, topology } = await runStackDiscovery(engine, all, { project });
const details = all.filter(({ container }) => topology.containers.some(({ name }) => name === container.name));
const stackState = { snapshot: view.snapshot, report: view.report };
const facts = await readMemberFacts({ platform: engine, access, containers: details }, stackState);
engine.close();

/** Removes a container's arguments, environment and labels, which may contain secrets. */
const redact = (each: ContainerDetails): ContainerDetails => ({ ...each, argv: [], env: {}, labels: {}, origin: {} });
const text = JSON.stringify(
  { stackState, machine: null, engine: null, compose: null, containers: details.map(redact), ...facts },
  null,
  1,
).replaceAll(/#[0-9a-f]{64}/g, '#hidden'); // the hashes of passwords
const secrets = details.flatMap(({ env }) =>
  Object.entries(env).flatMap(([name, value]) => (/PASS/.test(name) ? [value] : [])),
);
if (secrets.some((secret) => secret !== '' && text.includes(secret))) throw new Error('a secret was read');
process.stdout.write(`${text.replaceAll(project, 'paws').replaceAll(/\b172\.\d+\./g, '172.28.')}\n`);

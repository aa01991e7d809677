import { expect, test } from 'vitest';
import { isProxy, listRoutedContainers } from '../../../source/evidence/links/proxies.ts';
import type { ContainerDetails } from '../../../source/platform/container.ts';

const toDetails = (command: string, fields: object = {}) =>
  ({ argv: command.split(' '), env: {}, ...fields }) as unknown as ContainerDetails;
const labelled = [true, false].map((isEnabled) => toDetails('api', { routedPorts: [{ port: 80, isEnabled }] }));

test.each([
  ['/whoami', {}, 0],
  ['/entrypoint.sh --providers.docker', {}, 2],
  ['/entrypoint.sh traefik', { TRAEFIK_PROVIDERS_DOCKER: 'true' }, 2],
  ['/entrypoint.sh --providers.docker --providers.docker.exposedbydefault=false', {}, 1],
  ['traefik', { TRAEFIK_PROVIDERS_DOCKER_EXPOSEDBYDEFAULT: 'false' }, 1],
  ['/entrypoint.sh traefik --configFile=/etc/traefik.yml', {}, 1],
])('%s with %j is known to route to %i containers', (command, env, count) => {
  const service = toDetails(command, { env, container: { image: 'traefik/whoami', service: 'traefik' } });
  expect(listRoutedContainers(service, labelled)).toEqual(labelled.slice(0, count));
});

test.each([
  ['/docker-entrypoint.sh nginx -g daemon', true],
  ['httpd-foreground', true],
  ['/usr/bin/nginx-prometheus-exporter', false],
])('whether %s is a proxy: %s', (command, expected) => {
  expect(isProxy(toDetails(command))).toBe(expected);
});

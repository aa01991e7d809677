/** An ordinary project with three Redis nodes, whose roles are on their command lines, and their Sentinels. */
import { execa } from 'execa';
import { expect, onTestFinished } from 'vitest';
import { reserveAddresses } from '../../../helpers/addresses.ts';
import { resolveImage } from '../../../platform/images/stand-ins.ts';
import { createProject, type OwnProject } from '../own-project.ts';

/**
 * `saved`: static addresses, append-only files, and Sentinels that keep their state in volumes. `forgetful`: names,
 * snapshots, and Sentinels that start from a template each time. `plain`: no Sentinels. `gated`: as `plain`, but a
 * start of redis1 and a replica does not end until redis1 has the key `last` or `early`.
 */
export type Layout = 'saved' | 'forgetful' | 'plain' | 'gated';

export const nodes = ['redis1', 'redis2', 'redis3'];
export const sentinels = ['sentinel1', 'sentinel2', 'sentinel3'];

const listSentinels = (layout: Layout): readonly string[] =>
  layout === 'plain' || layout === 'gated' ? [] : sentinels;

const gate = { test: "redis-cli exists last early | grep -q '^[12]'", interval: '1s', retries: 200 };

function defineFiles(layout: Layout, image: string, prefix: string) {
  const isSaved = layout === 'saved';
  const master = isSaved ? `${prefix}.1.1` : 'redis1';
  const place = (address: string) =>
    isSaved ? { networks: { default: { ipv4_address: `${prefix}.${address}` } } } : {};
  const persistence = `--appendonly ${layout === 'forgetful' ? 'no' : 'yes'} --repl-diskless-sync-delay 0`;
  const condition = layout === 'gated' ? 'service_healthy' : 'service_started';
  const services: Record<string, object> = {};
  for (const [index, name] of nodes.entries()) {
    const role = index === 0 ? '' : ` --replicaof ${master} 6379`;
    services[name] = {
      image,
      command: `redis-server --protected-mode no ${persistence}${role}`,
      volumes: [`${name}:/data`],
      depends_on: index === 0 ? [] : { redis1: { condition } },
      ...(layout === 'gated' && index === 0 && { healthcheck: gate }),
      ...place(`1.${index + 1}`),
    };
  }

  const file = isSaved ? '/data/sentinel.conf' : '/tmp/sentinel.conf';
  const copy = `cp ${isSaved ? '-n ' : ''}/etc/template.conf ${file}`;
  for (const [index, name] of listSentinels(layout).entries()) {
    services[name] = {
      image,
      command: ['sh', '-c', `${copy}; exec redis-server ${file} --sentinel`],
      volumes: ['./template.conf:/etc/template.conf:ro', ...(isSaved ? [`${name}:/data`] : [])],
      depends_on: nodes,
      ...place(`2.${index + 1}`),
    };
  }

  const volumes = Object.fromEntries([...nodes, ...(isSaved ? sentinels : [])].map((name) => [name, null]));
  const template = [
    'sentinel resolve-hostnames yes',
    `sentinel monitor shop ${master} 6379 2`,
    'sentinel down-after-milliseconds shop 3000',
    'sentinel failover-timeout shop 6000',
  ];
  const networks = { default: { ipam: { config: [{ subnet: `${prefix}.0.0/16` }] } } };
  return { 'compose.yaml': { services, volumes, networks }, 'template.conf': `${template.join('\n')}\n` };
}

export async function startSentinelProject(layout: Layout) {
  const { subnetPrefix } = await reserveAddresses();
  const project = createProject(defineFiles(layout, await resolveImage('redis:7.4'), subnetPrefix));
  onTestFinished(project.remove, 120_000);
  const stack = { ...project, ...createOperations(project), subnetPrefix };
  if (layout === 'gated') {
    await project.compose('up -d redis1');
    await expect.poll(() => stack.send('redis1', 'set last kept')).toBe('OK');
  }
  await project.compose('up -d');
  await stack.waitForReplicas('redis1', 2);
  for (const sentinel of listSentinels(layout))
    await expect
      .poll(() => stack.send(sentinel, '-p 26379 info sentinel'), { timeout: 60_000 })
      .toMatch(/slaves=2,sentinels=3/);
  return stack;
}

export function createOperations(project: OwnProject) {
  const nameOf = (service: string) => `${project.name}-${service}-1`;
  const docker = (command: string, ...services: string[]) =>
    execa('docker', [...command.split(' '), ...services.map(nameOf)]);
  const send = (service: string, line: string) => project.exec(service, 'redis-cli', ...line.split(' '));

  async function listMasters(among: readonly string[] = nodes): Promise<string[]> {
    const roles = await Promise.all(among.map((node) => send(node, 'role')));
    return among.filter((_, index) => roles[index]?.startsWith('master'));
  }

  const waitForReplicas = (master: string, count: number) =>
    expect
      .poll(async () => (await send(master, 'info replication')).match(/state=online/g)?.length, { timeout: 60_000 })
      .toBe(count);

  return {
    nameOf,
    docker,
    send,
    waitForReplicas,
    async write(master: string, key: string, replicas: number): Promise<void> {
      const input = `set ${key} kept\nwait ${replicas} 30000\n`;
      const { stdout } = await execa('docker', ['exec', '-i', nameOf(master), 'redis-cli'], { input });
      expect(stdout.split('\n')).toEqual(['OK', `${replicas}`]);
    },
    /** Stops redis1 with this command, and returns the node that replaces it, once every Sentinel names that one. */
    async failOver(command = 'stop'): Promise<string> {
      await docker(command, 'redis1');
      await expect.poll(() => listMasters(['redis2', 'redis3']), { timeout: 60_000 }).toHaveLength(1);
      const [master = ''] = await listMasters(['redis2', 'redis3']);
      await waitForReplicas(master, 1);
      const format = '{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}';
      const { stdout: address } = await execa('docker', ['inspect', '--format', format, nameOf(master)]);
      for (const sentinel of sentinels)
        await expect
          .poll(() => send(sentinel, '-p 26379 info sentinel'), { timeout: 60_000 })
          .toContain(`status=ok,address=${address}:6379`);
      return master;
    },
    async deleteWithVolume(...services: string[]): Promise<void> {
      await docker('rm --volumes', ...services);
      await execa('docker', ['volume', 'rm', '--force', ...services.map((service) => `${project.name}_${service}`)]);
    },
    /** Runs a script in the volume of a stopped service. */
    async editVolume(service: string, script: string): Promise<void> {
      const options = [
        '--rm',
        '--network',
        'none',
        '--volume',
        `${project.name}_${service}:/data`,
        '--entrypoint',
        'sh',
      ];
      await execa('docker', ['run', ...options, await resolveImage('redis:7.4'), '-ec', script]);
    },
    /** Runs `up`, and expects one master whose key every node has. Returns the output. */
    async expectRecovery(key: string, flags = ''): Promise<string> {
      const { code, stderr } = await project.paws(`up . --yes ${flags}`.trim());
      expect(code, stderr).toBe(0);
      const masters = await listMasters();
      expect(masters, stderr).toHaveLength(1);
      await waitForReplicas(masters[0] ?? '', 2);
      for (const node of nodes) expect(await send(node, `get ${key}`), stderr).toBe('kept');
      return stderr;
    },
    /** Expects a refusal that changes no container. Returns the output. */
    async expectRefusal(line: string, code = 1): Promise<string> {
      const { result, events } = await project.watch(() => project.paws(line));
      expect(result.code, result.stderr).toBe(code);
      expect(events).toEqual({});
      return result.stderr;
    },
  };
}

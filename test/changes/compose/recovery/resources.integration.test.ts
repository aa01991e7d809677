/** A stopped container relied on something that is now gone or taken. */
import { execa } from 'execa';
import { expect, onTestFinished, test } from 'vitest';
import { reserveAddresses } from '../../../helpers/addresses.ts';
import { createProject, server } from '../own-project.ts';

const docker = (line: string) => execa('docker', line.split(' '));

async function startProject() {
  const { subnetPrefix, firstPort } = await reserveAddresses();
  const address = `${subnetPrefix}.1.1`;
  const web = { ...server, networks: { default: { ipv4_address: address, aliases: ['shop'] } } };
  const project = createProject({
    'compose.yaml': {
      services: { web: { ...web, ports: [`127.0.0.1:${firstPort}:9/udp`] }, worker: server },
      networks: { default: { ipam: { config: [{ subnet: `${subnetPrefix}.0.0/16` }] } } },
    },
  });
  onTestFinished(project.remove, 60_000);
  await project.compose('up -d');
  const network = `${project.name}_default`;
  const container = `${project.name}-web-1`;

  async function expectConnected(): Promise<void> {
    const { code, stderr } = await project.paws('up .');
    expect(code, stderr).toBe(0);
    const [{ NetworkSettings }] = JSON.parse((await docker(`inspect ${container}`)).stdout);
    const expected = { IPAddress: address, Aliases: expect.arrayContaining(['web', 'shop']) };
    expect(NetworkSettings.Networks[network]).toMatchObject(expected);
  }

  /** Runs the command that the refusal ends with. */
  async function followFix(holder: string): Promise<void> {
    const { code, stderr } = await project.paws('up .');
    expect({ code, stderr }).toEqual({ code: 1, stderr: expect.stringContaining(holder) });
    await docker(/docker (network .*)$/m.exec(stderr)?.[1] ?? '');
  }
  return { ...project, network, container, address, subnetPrefix, firstPort, expectConnected, followFix };
}

test('a container gets its declared address and names back', async () => {
  const project = await startProject();
  await docker(`network disconnect ${project.network} ${project.container}`);
  await project.expectConnected();

  await docker(`network disconnect ${project.network} ${project.container}`);
  await docker(`network connect ${project.network} ${project.container}`);
  await project.expectConnected();

  await docker(`network disconnect ${project.network} ${project.container}`);
  await docker(`stop ${project.container}`);
  await project.expectConnected();
});

test('a refusal names the container that has taken the address', async () => {
  const project = await startProject();
  const holder = `${project.name}-holder`;
  await docker(`stop ${project.container}`);
  await docker(
    `run -d --name ${holder} --network ${project.network} --ip ${project.address} ${server.image} sleep 600`,
  );
  onTestFinished(async () => void (await docker(`rm --force ${holder}`)));
  await project.followFix(holder);
  await project.expectConnected();
});

test('a refusal names the network that has taken the subnet', async () => {
  const project = await startProject();
  const holder = `${project.name}-holder`;
  await project.compose('stop');
  await docker(`network rm ${project.network}`);
  await docker(`network create --subnet ${project.subnetPrefix}.0.0/20 ${holder}`);
  onTestFinished(async () => void (await execa('docker', ['network', 'rm', holder], { reject: false })));
  await project.followFix(holder);
  await project.expectConnected();
});

test('a refusal names the container that has taken the port', async () => {
  const project = await startProject();
  const holder = `${project.name}-holder`;
  project.edit('compose.yaml', '/udp', '');
  await project.compose('up -d');
  await docker(`stop ${project.container}`);
  await docker(`run -d --name ${holder} -p 127.0.0.1:${project.firstPort}:9 ${server.image} sleep 600`);
  onTestFinished(async () => void (await docker(`rm --force ${holder}`)));
  const { result, events } = await project.watch(() => project.paws('up .'));
  expect(result).toMatchObject({ code: 1, stderr: expect.stringContaining(holder) });
  expect(events).toEqual({});
});

/** Debian's image registry on loopback, where the engine accepts plain HTTP. */
import { spawn } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { stringify } from 'yaml';
import { pollUntilTrue } from '../../../source/base/wait.ts';
import { ensureDebianPackages, freePort } from '../../helpers/programs.ts';
import { docker } from '../../helpers/stack.ts';
import { stopProcess } from '../../helpers/stop-process.ts';

/** A shell in 2 MB, which is pushed and pulled at once. `startRegistry` builds it. */
export const tinyImage = 'paws-stand-in/tiny';
const tinyDockerfile = `FROM paws-top/base:trixie AS files
RUN mkdir /out && cp --parents --dereference /bin/sh /bin/sleep /bin/cat $(ldd /bin/sh | grep -o '/[^ ]*') /out \\
 && echo base > /out/version
FROM scratch
COPY --from=files /out /`;

export const releaseDockerfile = (release: string | number): string => `FROM ${tinyImage}\nENV RELEASE=${release}`;

export type Registry = Awaited<ReturnType<typeof startRegistry>>;

export async function startRegistry() {
  await ensureDebianPackages('docker-registry');
  await execa('docker', ['build', '--tag', tinyImage, '-'], { input: tinyDockerfile });
  const folder = mkdtempSync(join(tmpdir(), 'paws-top-registry-'));
  const address = `127.0.0.1:${await freePort()}`;
  const config = { version: '0.1', storage: { filesystem: { rootdirectory: folder } }, http: { addr: address } };
  writeFileSync(join(folder, 'config.yml'), stringify(config));
  const server = spawn('docker-registry', ['serve', join(folder, 'config.yml')], { stdio: 'ignore' });
  const answers = () =>
    fetch(`http://${address}/v2/`).then(
      ({ ok }) => ok,
      () => false,
    );
  await pollUntilTrue(answers, { intervalMs: 50, timeoutMs: 30_000, what: 'the registry answers' });

  /** Sets a tag in the registry alone. A push under that name would also move the engine's tag. */
  async function copyTag(repository: string, from: string, to: string): Promise<void> {
    const manifests = `http://${address}/v2/${repository}/manifests`;
    const types = ['docker.distribution.manifest.v2', 'oci.image.manifest.v1', 'oci.image.index.v1'];
    const accept = types.map((type) => `application/vnd.${type}+json`).join();
    const source = await fetch(`${manifests}/${from}`, { headers: { accept } });
    const headers = { 'content-type': source.headers.get('content-type') ?? '' };
    const response = await fetch(`${manifests}/${to}`, { method: 'PUT', headers, body: await source.text() });
    if (!response.ok) throw new Error(`cannot tag ${repository}:${to}: ${await response.text()}`);
  }

  /** Leaves the image in the registry alone, and returns its full name. */
  async function upload(repository: string, tag: string, make: (name: string) => Promise<unknown>): Promise<string> {
    const name = `${address}/${repository}:upload`;
    await make(name);
    await execa('docker', ['push', name]);
    await docker.getImage(name).remove();
    await copyTag(repository, 'upload', tag);
    return `${address}/${repository}:${tag}`;
  }

  return {
    address,
    upload,
    publish(repository: string, tag: string, dockerfile: string): Promise<string> {
      // The label keeps repositories from sharing an image or its parents, so that each has to pull its own.
      const input = dockerfile.replace(/^FROM .*/, `$&\nLABEL repository=${repository}`);
      return upload(repository, tag, (name) => execa('docker', ['build', '--tag', name, '-'], { input }));
    },
    /** Also removes what was pulled. */
    async stop(): Promise<void> {
      await stopProcess(server);
      rmSync(folder, { recursive: true });
      for (const { Id, RepoTags, RepoDigests } of await docker.listImages()) {
        const names = [...(RepoTags ?? []), ...(RepoDigests ?? [])];
        if (names.some((name) => name.startsWith(`${address}/`))) await docker.getImage(Id).remove({ force: true });
      }
    },
  };
}

import { createSubprocessRunner } from '../../source/base/process/run.ts';
import { shippedComposeDir } from '../../source/platform/compose/shipped.ts';
import { appendSystemDirsToPath } from '../../source/platform/programs.ts';

const run = createSubprocessRunner(appendSystemDirsToPath(process.env));

/** Runs a program and throws if it fails. */
async function runOrThrow(...argv: string[]): Promise<void> {
  const { exitCode, stdout, stderr } = await run(argv, { timeoutMs: 300_000 });
  if (exitCode !== 0) throw new Error(`${argv.join(' ')}: ${stdout}${stderr}`);
}

/** Builds an image with another version of a stack component, on the stack's own base image. Returns the image name. */
export async function buildAlternativeImage(image: string, dockerfile: string): Promise<string> {
  const bases = ['debian:trixie-slim', 'paws-top/base:trixie'];
  const found = await Promise.all(bases.map((name) => run(['docker', 'image', 'inspect', name])));
  const base = bases[found.findIndex(({ exitCode }) => exitCode === 0)] ?? 'debian:trixie-slim';
  const baseArg = ['--build-arg', `BASE_IMAGE=${base}`];
  await runOrThrow('docker', 'build', '--file', dockerfile, ...baseArg, '--tag', image, shippedComposeDir());
  return image;
}

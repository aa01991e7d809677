/** A Compose that answers questions about a project whose containers match their files. */
import type { RunSubprocess } from '../../source/base/process/run.ts';
import type { ComposeProject } from '../../source/platform/compose/compose.ts';
import type { ComposeFile } from '../../source/platform/compose/compose-file.ts';
import type { ContainerDetails } from '../../source/platform/container.ts';

/** A project that is treated like the included stack, so that no file is read. */
export const includedProjectWith = (file: ComposeFile): ComposeProject => ({
  name: 'paws',
  path: '/paws-top/compose/compose.yaml',
  overrides: [],
  folder: '/paws-top/compose',
  envFiles: [],
  isShipped: true,
  file,
  variables: {},
});

/** Returns Compose's output for `config` or a dry run, and null for a command that would change something. */
export function answerComposeQuestion(
  argv: Parameters<RunSubprocess>[0],
  { name: project, file }: Pick<ComposeProject, 'name' | 'file'>,
  containers: readonly ContainerDetails[],
): string | null {
  const findContainer = (service: string) => containers.find(({ container }) => container.service === service);
  if (argv.includes('--hash'))
    return containers.map(({ container, origin }) => `${container.service} ${origin.revision ?? ''}\n`).join('');
  if (argv.includes('config')) {
    const services = file.services.map(({ name, image, profiles }) => {
      const volumes = findContainer(name)?.mounts?.map((mount) => ({
        type: mount.type,
        source: mount.source ?? mount.name ?? '',
        target: mount.destination,
      }));
      return [name, { image, profiles, volumes }];
    });
    return JSON.stringify({ services: Object.fromEntries(services) });
  }
  if (!argv.includes('--dry-run')) return null;

  const named = file.services.filter(({ name }) => argv.slice(argv.indexOf('up')).includes(name));
  const missing = named.filter(({ name }) => findContainer(name) === undefined);
  return missing.map(({ name }) => ` Container ${project}-${name}-1  Creating\n`).join('');
}

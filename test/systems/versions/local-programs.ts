/** Backup and restore run PostgreSQL's programs in the leader's container. This runs the same command lines on this machine. */
import { spawn } from 'node:child_process';
import { PassThrough } from 'node:stream';
import type { ContainerDetails } from '../../../source/platform/container.ts';
import type { Platform } from '../../../source/platform/platform.ts';
import type { ActionDependencies } from '../../../source/systems/contract/actions/types.ts';
import { joinStreams } from '../../helpers/duplex.ts';

/** The details of a container that has no settings. */
export const emptyContainer = (name: string) =>
  ({
    container: { id: name, name },
    argv: [],
    env: {},
    labels: {},
    origin: {},
    ports: [],
    networks: [],
  }) as unknown as ContainerDetails;

export function createLocalExec(bin: string): NonNullable<Platform['exec']> {
  return async (_id, [program = '', ...args], { env, onStderr, onExit } = {}) => {
    // As in a container, the process gets its own process group: the backup script signals that group.
    const child = spawn(program, args, { env: { PATH: `${bin}:/usr/bin:/bin`, ...env }, detached: true });
    const [input, output] = [new PassThrough(), new PassThrough()];
    child.stdin.on('error', () => {}); // psql stops reading after an error
    input.once('close', () => child.stdin.end()).pipe(child.stdin);
    child.stdout.pipe(output, { end: false });
    child.stderr.on('data', (chunk) => onStderr?.(chunk));
    child.once('close', (code) => {
      onExit?.(code ?? 137);
      output.end();
    });
    return joinStreams(output, input);
  };
}

/** Gives every Patroni member a container whose programs are those in `bin`. */
export async function withLocalPrograms(dependencies: ActionDependencies, bin: string): Promise<ActionDependencies> {
  const access = (await dependencies.access()).map((each) => ({
    ...each,
    member: { ...each.member, container: each.member.name },
  }));
  const containers = async () => access.map(({ member }) => emptyContainer(member.name));
  const engine = { ...dependencies.platform, exec: createLocalExec(bin), list: containers };
  function stackState() {
    const state = dependencies.stackState();
    const patroni = state?.snapshot.patroni?.map((member) => ({ ...member, container: member.name })) ?? null;
    return state && { ...state, snapshot: { ...state.snapshot, patroni } };
  }
  return { ...dependencies, platform: engine, containers, stackState, access: async () => access };
}

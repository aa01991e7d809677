/** Starts the helper container that runs a relay (a proxy that injects faults) in a client's network namespace. */
import type Docker from 'dockerode';
import { StackError } from '../../../base/errors.ts';
import type { HelperProcess } from '../../attach/attacher.ts';
import { clearRelayRulesScript, relayGroupId } from '../../attach/rules.ts';
import { demuxExecStream } from '../../demux.ts';
import type { DetachUndo } from '../../faults/undo-steps.ts';
import { createHelper } from '../control.ts';
import { helperContainerLabel } from '../details.ts';
import { postForConnection, sendMutatingRequest } from '../request.ts';

/** Contains the network tools and Debian's Node.js. The relay's code is sent on stdin, so an update needs no new image. */
export const relayImage = 'paws-top/relay:latest';
export const attachmentLabel = 'paws-top.attachment';
const timeoutMs = 15_000;
const maxErrorLength = 2_000;

/** The engine allows each name once, so a container never gets two relays. */
export const helperNameOf = (containerId: string): string => `paws-top-relay-${containerId.slice(0, 12)}`;

export const alreadyAttachedError = (name: string): StackError =>
  new StackError(
    'precondition.already-attached',
    `paws-top is already attached to ${name}; end that, or run paws-top heal`,
  );

/**
 * The script saves the first `programBytes` of stdin as the relay's code, and runs it with the rest of stdin. It passes
 * stdin as descriptor 3, because sh gives a background job /dev/null. However the relay ends, the script then removes
 * its iptables rules. It waits twice, because a trapped signal ends the first `wait`.
 */
const formatScript = (programBytes: number): string => `
head -c ${programBytes} > /tmp/relay.cjs
exec 3<&0
node --max-semi-space-size=4 /tmp/relay.cjs <&3 &
trap 'kill $!' TERM
wait; wait
exec >&2
${clearRelayRulesScript}`;

export function createRelayHelper(docker: Docker, undo: DetachUndo, project: string, program: Buffer): Promise<string> {
  const body = {
    Image: relayImage,
    Entrypoint: ['sh'],
    Cmd: ['-c', formatScript(program.length)],
    // The iptables rules exempt this group, so that the relay's own connections are not redirected.
    User: `0:${relayGroupId}`,
    Labels: { [helperContainerLabel]: project, [attachmentLabel]: undo.attachment },
    // The engine closes the input when this process goes away, even by SIGKILL.
    OpenStdin: true,
    StdinOnce: true,
    HostConfig: {
      CapDrop: ['ALL'],
      CapAdd: ['NET_ADMIN', 'NET_RAW'],
      AutoRemove: true,
      // Disable logging, because the output contains the client's statements.
      LogConfig: { Type: 'none' },
    },
  };
  return createHelper(docker, undo.container, body, { name: helperNameOf(undo.container) });
}

export async function startHelper(docker: Docker, id: string, program: Buffer): Promise<HelperProcess> {
  const call = { method: 'POST', operation: 'start the relay', timeoutMs } as const;
  const query = { stream: true, stdin: true, stdout: true, stderr: true };
  const connection = await postForConnection(docker, { ...call, path: `/containers/${id}/attach`, query });
  let errors = '';
  const stream = demuxExecStream(connection, {
    onStderr(text) {
      errors = `${errors}${text}`.slice(-maxErrorLength);
    },
  });
  stream.on('error', ({ message }) => {
    errors += message;
  });
  try {
    await sendMutatingRequest(docker, { ...call, path: `/containers/${id}/start` });
  } catch (error) {
    stream.destroy();
    throw error;
  }
  stream.write(program);
  return { stream, readErrors: () => errors };
}

import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { basename } from 'node:path';
import type { Writable } from 'node:stream';
import { checkOutputPath, resolveUserPath, writeFileAtomically } from '../../../base/atomic-file.ts';
import { type ErrorCode, StackError } from '../../../base/errors.ts';
import { formatBytes } from '../../../base/format.ts';
import type { StackState } from '../../../model/view.ts';
import type { EtcdGateway } from '../../clients/etcd-api/gateway.ts';
import { cancelChoice, cancelledMessage, createActionPreview, refusedPreview } from '../../contract/actions/preview.ts';
import { respondingMemberNames } from '../../contract/actions/targets.ts';
import type { Action } from '../../contract/actions/types.ts';

/** A member that sends no data for this long is considered hung, in ms. */
const idleTimeoutMs = 20_000;
/** Size of the SHA-256 digest that etcd appends to the database (server/etcdserver/api/v3rpc/maintenance.go, Snapshot). */
const digestBytes = 32;

/** Picks a responding follower, or else any responding member; null if none responds. */
function pickSnapshotSource(state: StackState): string | null {
  const names = respondingMemberNames('etcd', state);
  return names.find((name) => name !== state.report.etcd?.leader) ?? names[0] ?? null;
}

/**
 * Writes a member's database to a file and verifies it against the digest that etcd sends. The digest stays at the end
 * of the file, where `etcdutl snapshot restore` expects it. Returns the size in bytes. @throws StackError
 */
export async function saveEtcdSnapshot(gateway: EtcdGateway, file: Writable, signal: AbortSignal): Promise<number> {
  const idleAbort = new AbortController();
  const timer = setTimeout(() => idleAbort.abort(), idleTimeoutMs);
  const hash = createHash('sha256');
  let size = 0;
  // The last bytes received are kept out of the hash, because they may be the digest.
  let tail = Buffer.alloc(0);

  const writeChunk = async (chunk: Buffer) => {
    timer.refresh();
    size += chunk.length;
    const unhashed = Buffer.concat([tail, chunk]);
    const end = Math.max(0, unhashed.length - digestBytes);
    hash.update(unhashed.subarray(0, end));
    tail = Buffer.from(unhashed.subarray(end));
    if (!file.write(chunk)) await once(file, 'drain', { signal });
  };

  const notSaved = (code: ErrorCode, why: string, cause?: unknown) =>
    new StackError(code, `snapshot not saved: ${why}`, { cause });
  try {
    await gateway.snapshot(writeChunk, AbortSignal.any([signal, idleAbort.signal]));
  } catch (error) {
    if (signal.aborted) throw notSaved('precondition.interrupted', 'interrupted', error);
    const stalled = `${gateway.subject} sent no data for ${idleTimeoutMs / 1_000} s`;
    if (idleAbort.signal.aborted) throw notSaved('timeout.snapshot-stalled', stalled, error);
    // A failed write to the file, as on a full disk, must not be reported as a lost connection.
    if (error instanceof StackError || (error as { syscall?: unknown }).syscall === 'write') throw error;
    throw notSaved('closed.snapshot-incomplete', `lost the connection to ${gateway.subject}`, error);
  } finally {
    clearTimeout(timer);
  }
  if (size <= digestBytes || !hash.digest().equals(tail)) {
    throw notSaved('garbage.checksum-mismatch', `the data from ${gateway.subject} does not match its checksum`);
  }
  return size;
}

export const etcdSnapshotAction: Action = {
  id: 'etcd.snapshot',
  label: 'Save snapshot',
  description: 'Saves the whole etcd database to a file that `etcdutl snapshot restore` can restore.',
  scope: 'cluster',
  system: 'etcd',
  danger: 'safe',
  acceptsMultiple: false,
  prompt: { label: 'File', hint: 'etcd.db', initial: '' },
  unavailable: (_target, state) =>
    respondingMemberNames('etcd', state).length > 0 ? null : 'no etcd member is responding',
  async preview({ input, stackState }) {
    if (input.trim() === '') return refusedPreview('enter a file name');

    const path = resolveUserPath(input.trim());
    const { exists, obstacle } = await checkOutputPath(path);
    const member = pickSnapshotSource(stackState);
    if (obstacle !== null) return refusedPreview(obstacle);
    if (member === null) return refusedPreview('no etcd member is responding');

    const size = stackState.report.etcd?.members.find(({ name }) => name === member)?.dbBytes ?? null;
    return createActionPreview({
      effects: [
        `${member} sends its database; clients are not affected.`,
        ...(exists ? [`${path} already exists and will be replaced when the new snapshot is complete.`] : []),
      ],
      measurements: size === null ? [] : [`The database's size is ${formatBytes(size)}.`],
      commands: [`POST /v3/maintenance/snapshot {}   # on ${member}, saved to ${path}`],
      choices: exists ? [cancelChoice, { id: 'replace', label: 'replace it' }] : [{ id: 'go', label: 'save' }],
    });
  },
  async run({ dependencies, stackState, input, choice, signal }) {
    if (choice === cancelChoice.id) return cancelledMessage;

    const path = resolveUserPath(input.trim());
    if (choice === 'go' && (await checkOutputPath(path)).exists) {
      throw new StackError('precondition.file-exists', `snapshot not saved: ${path} was created in the meantime`);
    }

    const member = pickSnapshotSource(dependencies.stackState() ?? stackState);
    const access = await dependencies.access();
    const connection = access.find(({ member: { system, name } }) => system === 'etcd' && name === member);
    if (connection === undefined) throw new StackError('unreachable.no-member', 'cannot reach any etcd member');

    const { openEtcdGateway } = await import('../../clients/etcd-api/gateway.ts');
    const gateway = openEtcdGateway(connection);
    try {
      const size = await writeFileAtomically(path, (file) => saveEtcdSnapshot(gateway, file, signal));
      return `${basename(path)}: ${formatBytes(size)} from ${member}, checksum verified`;
    } finally {
      gateway.close();
    }
  },
};

import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { basename } from 'node:path';
import type { Writable } from 'node:stream';
import { StackError } from '../../../base/errors.ts';
import { bytes } from '../../../base/format.ts';
import { respondingMembers } from '../../kit/actions/targets.ts';
import { checkOutputPath, resolveUserPath, writeFileAtomically } from '../../kit/atomic-file.ts';
import { cancelChoice, cancelledMessage, previewOf, refusedPreview } from '../../kit/preview.ts';
import type { Action, StackState } from '../../kit/types.ts';
import type { EtcdGateway } from '../ask/gateway.ts';

/** A member that sends no data for this long is considered hung, in ms. */
const idleTimeoutMs = 20_000;
/** Size of the SHA-256 digest that etcd appends to the database (server/etcdserver/api/v3rpc/maintenance.go, Snapshot). */
const digestBytes = 32;

const literal = 'POST /v3/maintenance/snapshot {}';

/** Picks a responding follower, or else any responding member; null if none responds. */
function pickSnapshotSource(seen: StackState): string | null {
  const names = respondingMembers('etcd', seen);
  return names.find((name) => name !== seen.report.etcd?.leader) ?? names[0] ?? null;
}

/**
 * Writes a member's database to a file and verifies it against the digest that etcd sends. The digest stays at the end
 * of the file, where `etcdutl snapshot restore` expects it. Returns the size in bytes. @throws StackError
 */
export async function saveSnapshot(gateway: EtcdGateway, file: Writable, signal: AbortSignal): Promise<number> {
  const idleAbort = new AbortController();
  const timer = setTimeout(() => idleAbort.abort(), idleTimeoutMs);
  const hash = createHash('sha256');
  let [size, tail] = [0, Buffer.alloc(0)];
  const writeChunk = async (chunk: Buffer) => {
    timer.refresh();
    size += chunk.length;
    const seen = Buffer.concat([tail, chunk]);
    const known = Math.max(0, seen.length - digestBytes);
    hash.update(seen.subarray(0, known));
    tail = Buffer.from(seen.subarray(known));
    if (!file.write(chunk)) await once(file, 'drain', { signal });
  };
  try {
    await gateway.snapshot(writeChunk, AbortSignal.any([signal, idleAbort.signal]));
  } catch (error) {
    if (signal.aborted) throw new StackError('precondition', 'interrupted: nothing was kept', { cause: error });
    if (idleAbort.signal.aborted) {
      const what = `${gateway.subject} sent nothing for ${idleTimeoutMs / 1_000} s: nothing was kept`;
      throw new StackError('timeout', what, { cause: error });
    }
    if (error instanceof StackError || (error as { syscall?: unknown }).syscall === 'write') throw error;
    throw new StackError('closed', `${gateway.subject} was lost in the middle: nothing was kept`, { cause: error });
  } finally {
    clearTimeout(timer);
  }
  if (size <= digestBytes || !hash.digest().equals(tail)) {
    throw new StackError('garbage', `what ${gateway.subject} sent is not whole: nothing was kept`);
  }
  return size;
}

export const etcdSnapshot: Action = {
  id: 'etcd.snapshot',
  label: 'Save snapshot',
  does: 'Writes the whole database of etcd to a file, from which `etcdutl snapshot restore` makes a member.',
  scope: 'cluster',
  system: 'etcd',
  danger: 'safe',
  many: false,
  ask: { what: 'File', hint: 'etcd.db', initial: '' },
  unavailable: (_target, seen) => (respondingMembers('etcd', seen).length > 0 ? null : 'nobody answers'),
  async preview({ input, seen }) {
    if (input.trim() === '') return refusedPreview('say which file');
    const path = resolveUserPath(input.trim());
    const [{ exists, obstacle }, member] = [await checkOutputPath(path), pickSnapshotSource(seen)];
    if (obstacle !== null) return refusedPreview(obstacle);
    if (member === null) return refusedPreview('nobody answers');
    const size = seen.report.etcd?.members.find(({ name }) => name === member)?.dbBytes ?? null;
    return previewOf({
      effects: [
        `${member} sends its database${size === null ? '' : `, ${bytes(size)}`}; everybody goes on.`,
        ...(exists ? [`${path} is there already, and would be replaced once the new one is whole.`] : []),
      ],
      literal: [`${literal}   # at ${member}, into ${path}`],
      choices: exists ? [cancelChoice, { id: 'replace', label: 'replace it' }] : [{ id: 'go', label: 'save' }],
    });
  },
  async run({ means, seen, input, choice, signal }) {
    if (choice === cancelChoice.id) return cancelledMessage;
    const path = resolveUserPath(input.trim());
    if (choice === 'go' && (await checkOutputPath(path)).exists) {
      throw new StackError('precondition', `${path} is there by now; nothing was done`);
    }
    const now = means.seen() ?? seen;
    const member = pickSnapshotSource(now);
    const connection = (await means.access()).find(
      (access) => access.member.system === 'etcd' && access.member.name === member,
    );
    if (connection === undefined) throw new StackError('unreachable', 'no etcd member that answers can be reached');
    const { openEtcdGateway } = await import('../ask/gateway.ts');
    const gateway = openEtcdGateway(connection);
    try {
      const size = await writeFileAtomically(path, (file) => saveSnapshot(gateway, file, signal));
      return `${basename(path)}: ${bytes(size)} from ${member}, its digest is right`;
    } finally {
      gateway.close();
    }
  },
};

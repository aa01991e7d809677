/**
 * Counts the commands that paws-top itself sends to Redis. A server's statistics add up all clients, so callers
 * subtract these counts to get the other clients' share. There are two counters: commands sent, and commands that
 * succeeded.
 */

/** Commands sent, whatever their outcome. They are subtracted in the list of a server's busiest commands. */
const countsByMember = new Map<string, Map<string, number>>();

export function countOwnCommand(member: string, command: string): void {
  const counts = countsByMember.get(member) ?? new Map<string, number>();
  counts.set(command, (counts.get(command) ?? 0) + 1);
  countsByMember.set(member, counts);
}

/** Returns how often a command was sent to a member or, for null, to any. */
export function readOwnCommandCount(member: string | null, command: string): number {
  const selected = member === null ? [...countsByMember.values()] : [countsByMember.get(member)];
  return selected.reduce((sum, counts) => sum + (counts?.get(command) ?? 0), 0);
}

type CallsByCommand = ReadonlyMap<string, number>;

/** Commands that succeeded. They are subtracted when a start checks whether other clients have written to a node. */
const successesByContainer = new Map<string, Map<string, number>>();

/** Call this only if the server has certainly run the command: too high a count would hide another client's call. */
export function countOwnSuccess(container: string, command: string): void {
  const counts = successesByContainer.get(container) ?? new Map<string, number>();
  counts.set(command, (counts.get(command) ?? 0) + 1);
  successesByContainer.set(container, counts);
}

export const readOwnSuccesses = (container: string): CallsByCommand => new Map(successesByContainer.get(container));

/** Call this before a server starts, because its own statistics then begin at zero too. */
export const forgetOwnSuccesses = (container: string): boolean => successesByContainer.delete(container);

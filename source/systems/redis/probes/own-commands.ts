/** Counts the commands that this process sends, because a server's statistics do not name the client. */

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

export type CommandCounts = ReadonlyMap<string, number>;

const successesByContainer = new Map<string, Map<string, number>>();

/** Counts a command that the server has certainly run, so that the count never hides another client's. */
export function countOwnSuccess(container: string, command: string): void {
  const counts = successesByContainer.get(container) ?? new Map<string, number>();
  counts.set(command, (counts.get(command) ?? 0) + 1);
  successesByContainer.set(container, counts);
}

/** Returns a copy of the present counts. */
export const readOwnSuccesses = (container: string): CommandCounts => new Map(successesByContainer.get(container));

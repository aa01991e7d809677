/**
 * The types of every system, by its name. Each system adds its entry by declaration merging, so that lower layers have
 * exact types for snapshots and reports without importing any system.
 */
export interface TypesBySystem extends CoreTypesBySystem {}

/** The systems whose keys appear in every report and recording, with the value null if the stack lacks them. */
// biome-ignore lint/suspicious/noEmptyInterface: only an interface can be merged
export interface CoreTypesBySystem {}

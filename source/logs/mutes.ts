/** The field values whose entries the log view hides. They are stored for each project. */
import { join } from 'node:path';
import { listOf, objectWith, validate } from '../base/validators.ts';
import { projectStateDir, readStoredJson, writePrivateFile } from '../platform/state-dir.ts';
import type { FieldValue } from './types.ts';

export type MuteStore = {
  /** Returns null if nothing is muted. */
  load(): readonly FieldValue[] | null;
  /** @throws StackError if the state directory cannot be written */
  save(mutes: readonly FieldValue[]): Promise<void>;
};

const isMuteFile = objectWith({ mutes: listOf(objectWith({ name: validate.textOrNull, value: validate.string })) });

/** A missing or damaged file mutes nothing. */
export function createMuteStore(env: NodeJS.ProcessEnv, project: () => string | null): MuteStore {
  const findPath = (): string => join(projectStateDir(env, project() ?? 'default'), 'log-mutes.json');
  let lastWrite: Promise<void> = Promise.resolve();
  return {
    load() {
      const stored = readStoredJson(findPath());
      const { mutes } = isMuteFile(stored) ? (stored as { readonly mutes: readonly FieldValue[] }) : { mutes: [] };
      return mutes.length === 0 ? null : mutes;
    },
    save(mutes) {
      // Two writes at once would share their temporary file.
      const write = () => writePrivateFile(findPath(), `${JSON.stringify({ schema: 1, mutes })}\n`);
      lastWrite = lastWrite.then(write, write);
      return lastWrite;
    },
  };
}

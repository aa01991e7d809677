import { mkdirSync, mkdtempSync, writeFileSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterAll, onTestFinished } from 'vitest';

/** The content of each file, by its relative path. */
type Files = Readonly<Record<string, string | Uint8Array>>;

function createFolder(files: Files, registerRemoval: (remove: () => Promise<void>) => void): string {
  const folder = mkdtempSync(join(tmpdir(), 'paws-top-test-'));
  // It retries, because a watchdog may still be writing its log here.
  registerRemoval(() => rm(folder, { recursive: true, force: true, maxRetries: 5 }));
  for (const [path, content] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, path)), { recursive: true });
    writeFileSync(join(folder, path), content);
  }
  return folder;
}

/** Creates a folder that is removed when the test ends. */
export const createTestFolder = (files: Files = {}): string => createFolder(files, onTestFinished);

/** Creates a folder that is removed after all tests of the file, or of the enclosing `describe`. */
export const createSuiteFolder = (files: Files = {}): string => createFolder(files, afterAll);

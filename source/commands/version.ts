/** Defined by source/build/build.mjs, and so absent when the source runs without a build. */
declare const BUILD_COMMIT: string | null | undefined;

/** The commit that was built, with `-dirty` if it had uncommitted changes; null if it is unknown. */
export const buildCommit: string | null = typeof BUILD_COMMIT === 'string' ? BUILD_COMMIT : null;

/** Returns the output of `--version`. The commit goes to stderr, because scripts read stdout as a plain version. */
export function describeVersion(version: string): { readonly text: string; readonly stderr?: string } {
  if (buildCommit === null) return { text: version };
  return { text: version, stderr: `commit ${buildCommit}` };
}

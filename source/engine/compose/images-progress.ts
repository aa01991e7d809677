type Building = { readonly service: string; readonly name: string };

/**
 * Returns a parser that turns parallel build output into a progress text (`1 of 4 built; fetching postgresql-15`), or
 * null if a line changes nothing. The classic builder does not name the image, so only its current step is reported.
 */
export function createBuildProgressParser(images: readonly Building[]): (line: string) => string | null {
  const built = new Set<string>();
  let last = '';
  return (line) => {
    if (line.startsWith('Step ')) return parseBuildStep(line);
    const isDone = /^#\d+ naming to \S+ .*done/.test(line);
    const finished = isDone ? images.find(({ name }) => line.includes(`/${name}`)) : undefined;
    if (finished !== undefined) built.add(finished.service);
    // apt-get prints: Get:3 ADDRESS trixie/main amd64 etcd-server amd64 3.5.16-4 [11.3 MB]
    const [, fetched] = /^#\d+ [\d.]+ Get:\d+ \S+ \S+ \S+ (\S+) \S+ \S+ \[/.exec(line) ?? [];
    const text = `${built.size} of ${images.length} built${fetched === undefined ? '' : `; fetching ${fetched}`}`;
    if (text === last || (fetched === undefined && finished === undefined && last !== '')) return null;
    last = text;
    return text;
  };
}

/** Extracts the current step from a line of BuildKit or classic builder output; null for any other line. */
export function parseBuildStep(line: string): string | null {
  const classic = /^Step (\d+\/\d+) : (.*)/.exec(line);
  if (classic !== null) return `${classic[1]} ${classic[2]}`;
  const buildKit = /^#\d+ \[([^\]]+)\] (.*)/.exec(line);
  return buildKit === null ? null : `${buildKit[1]} ${buildKit[2]}`;
}

/** Parses Compose's `--progress plain` output, the one format that all versions with a dry run support. */

export const dryRunTimeoutMs = 60_000;

export type ComposeSteps = {
  readonly created: readonly string[];
  readonly replaced: readonly string[];
  readonly removed: readonly string[];
  /** Stopped, but neither replaced nor removed. */
  readonly stopped: readonly string[];
  /** The networks and volumes that it creates and deletes, such as `network shop_default`. */
  readonly createdResources: readonly string[];
  readonly deletedResources: readonly string[];
  readonly warnings: readonly string[];
};

/** Such as ` DRY-RUN MODE -  Container shop-web-1  Recreate` in 2.26, and ` Container shop-web-1 Recreate ` in 5. */
const stepPattern = /(Container|Network|Volume) "?([^\s"]+)"?[ \t]+(\w+)[ \t]*$/gm;

export function parseComposeSteps(output: string): ComposeSteps {
  const steps = [...output.matchAll(stepPattern)].map(([, type = '', name = '', status = '']) => ({
    type,
    name,
    status,
  }));
  const listNames = (type: string, statuses: readonly string[]): readonly string[] => {
    const matching = steps.filter((step) => step.type === type && statuses.includes(step.status));
    return [...new Set(matching.map(({ name }) => name))].sort();
  };
  const listResources = (statuses: readonly string[]): readonly string[] =>
    ['Network', 'Volume'].flatMap((type) => listNames(type, statuses).map((name) => `${type.toLowerCase()} ${name}`));

  const removal = ['Removing', 'Removed'];
  const replaced = listNames('Container', ['Recreate']);
  const removed = listNames('Container', removal);
  return {
    created: listNames('Container', ['Creating']),
    replaced,
    removed,
    stopped: listNames('Container', ['Stopping']).filter((name) => !replaced.includes(name) && !removed.includes(name)),
    warnings: parseComposeWarnings(output),
    createdResources: listResources(['Creating']),
    deletedResources: listResources(removal),
  };
}

/** Matches a logged warning (`level=warning msg="…"`), or the start of Compose's question whether to empty a changed volume. */
const warningPattern = /level=warning msg="((?:[^"\\\n]|\\.)*)"|(Volume "\S+" exists but doesn't match [^.]*\.)/g;

export function parseComposeWarnings(output: string): readonly string[] {
  const texts = [...output.matchAll(warningPattern)].map(([, logged, asked]) => logged ?? asked ?? '');
  return [...new Set(texts.map((text) => text.replaceAll('\\"', '"').replaceAll('\\n', ' ').trim()))].sort();
}

/** Returns the variable that a warning calls unset (compose-go, template/template.go), or null. */
export const findUnsetVariable = (warning: string): string | null =>
  /^The "(\w+)" variable is not set/.exec(warning)?.[1] ?? null;

/** A warning often has the cause of an error, such as the unset variable that has left a port empty. */
export const withWarnings = (reason: string, output: string): string =>
  [
    reason,
    ...parseComposeWarnings(output)
      .slice(0, 5)
      .map((warning) => `Compose warns: ${warning}`),
  ].join('; ');

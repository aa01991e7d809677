import { StackError } from '../../base/errors.ts';
import { systemLabel } from '../../base/topology.ts';
import {
  type ComposeFile,
  type ComposeService,
  needsComposeToResolve,
  parseComposeFile,
} from '../../engine/compose/compose-file.ts';
import { type ComposeFiles, composeFilesFromLabels, readComposeFiles } from '../../engine/compose/compose-files.ts';
import { rosterOf } from '../../engine/compose/compose-roster.ts';
import { isShipped } from '../../engine/compose/shipped.ts';
import type { ProjectFile } from '../../engine/project-file.ts';
import type { ContainerDetails, Discovered, Engine } from '../../engine/types.ts';
import { chooseStack } from './choose.ts';
import { discover, type ExpectedServices } from './discovery.ts';
import { graphsOf } from './graphs.ts';
import { hasPendingMembers, processRecheckMs, withProcessLists } from './process-lists.ts';
import {
  listedMembersOf,
  loadProjectConfig,
  warnOfUnknownServices,
  withConfiguredLabels,
  withListedMembers,
} from './project-config.ts';
import { recognise } from './recognise.ts';
import { withRegisteredMembers } from './registered-members.ts';

type SurveyOptions = {
  readonly project: string | null;
  readonly hurried?: boolean;
  /** Replaces the current directory, as in `loadProjectConfig`. */
  readonly folder?: string | null;
};

/**
 * Runs discovery, taking the expected services from the containers' compose files if those are readable from here. With
 * `hurried`, it does not wait for files that only Compose can parse, and requests another survey instead.
 */
export async function survey(
  engine: Engine,
  listed: readonly ContainerDetails[],
  { project: wanted, hurried = false, folder }: SurveyOptions,
): Promise<Discovered> {
  if (engine.listed !== undefined) return listedMembersOf(engine.listed);
  const inspected = await withProcessLists(engine, listed, wanted);
  const chosen = chooseStack(inspected, wanted);
  const watched = chosen.containers.map((entry) => entry.details);
  // If no stack was recognised, a project file may still define one.
  const said = await loadProjectConfig(watched.length > 0 || wanted !== null ? watched : inspected, inspected, folder);
  const details = said === null ? inspected : withConfiguredLabels(said, inspected);
  // Labels from the project file must not change which stack is chosen.
  const project = said === null || chosen.name === '' ? wanted : chosen.name;
  const { containers } = said === null ? chosen : chooseStack(details, project);
  const own = containers.map((entry) => entry.details);
  // Skip this with several hosts, because each has its own compose file.
  const composeLoad = engine.hosts === undefined ? await loadComposeFor(own) : null;
  const known = composeLoad?.known ?? (hurried ? undefined : await composeLoad?.asked);
  const isComposePending = composeLoad !== null && known === undefined;
  if (said !== null && own.length > 0 && !isComposePending) {
    warnOfUnknownServices(said, own, known?.file.services.map(({ name }) => name) ?? []);
  }
  const options = { project, said, roster: known ? expectedServicesFrom(known, own, said) : null };
  const discovered = await discover(engine, details, options);
  const named = await withRegisteredMembers(own, discovered.access);
  const found = named === null ? discovered : await discover(engine, named, options);
  const again = isComposePending
    ? { againMs: composeRetryMs }
    : hasPendingMembers(own)
      ? { againMs: processRecheckMs }
      : {};
  const shipped = own.some(({ labels }) => isShipped(labels));
  const all = said === null ? found : await withListedMembers(found, said);
  const topology = { ...all.topology, ...(shipped ? await graphsOf(engine, listed, all.topology.stack) : {}) };
  return { ...all, topology, ...again, ...(shipped ? { shipped: true } : {}) };
}

/** Compose takes about 100 ms to parse a project. */
const composeRetryMs = 300;

type ParsedCompose = { readonly file: ComposeFile; readonly active: readonly string[] };

function expectedServicesFrom(
  { file, active }: ParsedCompose,
  containers: readonly ContainerDetails[],
  said: ProjectFile | null,
): ExpectedServices {
  const existing = containers.flatMap(({ container }) => container.service ?? []);
  const { profile, expected } = rosterOf(file, existing, active);
  const labelsOf = ({ name, labels }: ComposeService) => {
    const system = said?.services[name]?.system;
    return system == null ? labels : { ...labels, [systemLabel]: system };
  };
  return {
    profile,
    expected: expected.map((service) => ({
      service: service.name,
      role: roleOf({ ...service, labels: labelsOf(service) }),
    })),
  };
}

/** `known` is set once parsed. It is null if the files are unreadable; then only observed services are expected. */
type ComposeLoad = { known?: ParsedCompose | null; readonly asked: Promise<ParsedCompose | null> };
const composeLoads = new Map<string, Promise<ComposeLoad>>();

/** Reads the compose files once per config hash, because later edits do not affect the containers that already exist. */
async function loadComposeFor(containers: readonly ContainerDetails[]): Promise<ComposeLoad | null> {
  const made = containers.find(({ labels }) => composeFilesFromLabels(labels) !== null);
  const files = made && composeFilesFromLabels(made.labels);
  if (!files) return null;
  const hashes = containers.map(({ labels }) => labels['com.docker.compose.config-hash']);
  const key = JSON.stringify([files, ...new Set(hashes.toSorted())]);
  const reading = composeLoads.get(key) ?? loadCompose(files, made.container.project);
  composeLoads.set(key, reading);
  return reading;
}

async function loadCompose(files: ComposeFiles, project: string | null): Promise<ComposeLoad> {
  const unreadable = { known: null, asked: Promise.resolve(null) };
  try {
    const { texts, defaults } = await readComposeFiles(files, process.env);
    const active = (defaults.COMPOSE_PROFILES ?? '').split(',').filter(Boolean);
    const [text = '', ...more] = texts;
    if (!texts.some(needsComposeToResolve)) {
      const file = parseComposeFile(text, { ...defaults, ...process.env }, more);
      return file === null ? unreadable : { known: { file, active }, asked: Promise.resolve({ file, active }) };
    }
    const asked = import('../../engine/compose/compose.ts')
      .then(({ openComposeProject }) => openComposeProject({ project, composeFile: files, env: process.env }))
      .then(({ file }) => ({ file, active }), nullOnStackError);
    const reading: ComposeLoad = { asked };
    void asked.then((known) => {
      reading.known = known;
    });
    return reading;
  } catch (error) {
    nullOnStackError(error);
    return unreadable;
  }
}

/** Returns null if the files are on another machine, deleted or invalid. The doctor reports those problems. */
function nullOnStackError(error: unknown): null {
  if (error instanceof StackError) return null;
  throw error;
}

/** Identifies the role of a Compose service, whether or not it has a container. */
export function roleOf(service: ComposeService): ReturnType<typeof recognise> {
  return recognise({
    argv: service.argv,
    env: service.environment,
    labels: service.labels,
    ports: service.ports,
    container: { image: service.image ?? service.name },
  });
}

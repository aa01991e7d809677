import { StackError } from '../../base/errors.ts';
import { systemLabel } from '../../base/topology.ts';
import {
  type ComposeFile,
  type ComposeService,
  isForCompose,
  parseComposeFile,
} from '../../engine/compose/compose-file.ts';
import { type ComposeFiles, filesBehind, readComposeFiles } from '../../engine/compose/compose-files.ts';
import { rosterOf } from '../../engine/compose/compose-roster.ts';
import { isShipped } from '../../engine/compose/shipped.ts';
import type { ProjectFile } from '../../engine/project-file.ts';
import type { ContainerDetails, Discovered, Engine } from '../../engine/types.ts';
import { chooseStack } from './choose.ts';
import { discover, type Roster } from './discovery.ts';
import { graphsOf } from './graphs.ts';
import { lookAgainMs, lookInside, mayShow } from './inside.ts';
import { withNamed } from './named.ts';
import { recognise } from './recognise.ts';
import { labelled, listedMembersOf, saidOf, warnOfUnknownServices, withMembers } from './said.ts';

type SurveyOptions = {
  readonly project: string | null;
  readonly hurried?: boolean;
  /** Replaces the current directory, as in `saidOf`. */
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
  const looked = await lookInside(engine, listed, wanted);
  const chosen = chooseStack(looked, wanted);
  const watched = chosen.containers.map((entry) => entry.details);
  // If no stack was recognised, a project file may still define one.
  const said = await saidOf(watched.length > 0 || wanted !== null ? watched : looked, looked, folder);
  const details = said === null ? looked : labelled(said, looked);
  // Labels from the project file must not change which stack is chosen.
  const project = said === null || chosen.name === '' ? wanted : chosen.name;
  const { containers } = said === null ? chosen : chooseStack(details, project);
  const own = containers.map((entry) => entry.details);
  // Skip this with several hosts, because each has its own compose file.
  const written = engine.hosts === undefined ? await writtenFor(own) : null;
  const known = written?.known ?? (hurried ? undefined : await written?.asked);
  const isAsked = written !== null && known === undefined;
  if (said !== null && own.length > 0 && !isAsked) {
    warnOfUnknownServices(said, own, known?.file.services.map(({ name }) => name) ?? []);
  }
  const options = { project, said, roster: known ? rosterFrom(known, own, said) : null };
  const told = await discover(engine, details, options);
  const named = await withNamed(own, told.access);
  const found = named === null ? told : await discover(engine, named, options);
  const again = isAsked ? { againMs: askedWithinMs } : mayShow(own) ? { againMs: lookAgainMs } : {};
  const shipped = own.some(({ labels }) => isShipped(labels));
  const all = said === null ? found : await withMembers(found, said);
  const topology = { ...all.topology, ...(shipped ? await graphsOf(engine, listed, all.topology.stack) : {}) };
  return { ...all, topology, ...again, ...(shipped ? { shipped: true } : {}) };
}

/** Compose takes about 100 ms to parse a project. */
const askedWithinMs = 300;

type Written = { readonly file: ComposeFile; readonly active: readonly string[] };

function rosterFrom(
  { file, active }: Written,
  containers: readonly ContainerDetails[],
  said: ProjectFile | null,
): Roster {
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
type Reading = { known?: Written | null; readonly asked: Promise<Written | null> };
const read = new Map<string, Promise<Reading>>();

/** Reads the compose files once per config hash, because later edits do not affect the containers that already exist. */
async function writtenFor(containers: readonly ContainerDetails[]): Promise<Reading | null> {
  const made = containers.find(({ labels }) => filesBehind(labels) !== null);
  const files = made && filesBehind(made.labels);
  if (!files) return null;
  const hashes = containers.map(({ labels }) => labels['com.docker.compose.config-hash']);
  const key = JSON.stringify([files, ...new Set(hashes.toSorted())]);
  const reading = read.get(key) ?? readWritten(files, made.container.project);
  read.set(key, reading);
  return reading;
}

async function readWritten(files: ComposeFiles, project: string | null): Promise<Reading> {
  const unreadable = { known: null, asked: Promise.resolve(null) };
  try {
    const { texts, defaults } = await readComposeFiles(files, process.env);
    const active = (defaults.COMPOSE_PROFILES ?? '').split(',').filter(Boolean);
    const [text = '', ...more] = texts;
    if (!texts.some(isForCompose)) {
      const file = parseComposeFile(text, { ...defaults, ...process.env }, more);
      return file === null ? unreadable : { known: { file, active }, asked: Promise.resolve({ file, active }) };
    }
    const asked = import('../../engine/compose/compose.ts')
      .then(({ openComposeProject }) => openComposeProject({ project, composeFile: files, env: process.env }))
      .then(({ file }) => ({ file, active }), unlessOurs);
    const reading: Reading = { asked };
    void asked.then((known) => {
      reading.known = known;
    });
    return reading;
  } catch (error) {
    unlessOurs(error);
    return unreadable;
  }
}

/** Returns null if the files are on another machine, deleted or invalid. The doctor reports those problems. */
function unlessOurs(error: unknown): null {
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

/** Reads the settings of a member, to compare them with those of its peers. The values are not redacted. */

import { isUnknownRecord } from '../../base/fields.ts';
import { formatBytes } from '../../base/format.ts';
import { hasTrait } from '../../model/finding.ts';
import type { ContainerDetails } from '../../platform/container.ts';
import { readCurrentConfig } from '../../systems/clients/read-prerequisites.ts';
import type { MemberConfig } from '../../systems/find/discovery-types.ts';
import { systems } from '../../systems/systems.ts';
import { createReadCache } from '../observe/reuse.ts';
import type { ExplainInput, Source } from './scope.ts';

export type Settings = Readonly<Record<string, string>>;

/** A part that could not be read is null, and is not compared. */
export type MemberSettings = {
  readonly source: Source;
  /** What the server reports. */
  readonly effective: Settings | null;
  /** Its options and its variables. */
  readonly declared: Settings | null;
  readonly file: Settings | null;
  readonly container: Settings | null;
};

export type ReadSettings = (source: Source, input: ExplainInput) => Promise<MemberSettings>;

/** A stack in trouble is inspected every few seconds, and its settings rarely change. */
const maxAgeMs = 20_000;
/** Any other variable may hold a secret under a name that does not show it. */
const serverVariablePattern = /^(?:PATRONI|ETCD|PG|POSTGRES|REPMGR|REDIS|VALKEY|SENTINEL|HAPROXY|SCOPE$)/;
/** A YAML alias may refer to its own parent. */
const maxDepth = 5;

export function createSettingsReader(): ReadSettings {
  const reuse = createReadCache<MemberSettings>(maxAgeMs);
  return (source, input) => {
    const inputs = [source.system, source.name, source.details?.container.startedAt];
    return reuse(inputs, input.snapshot.at, () => readSettings(source, input));
  };
}

async function readSettings(source: Source, input: ExplainInput): Promise<MemberSettings> {
  const { name, system, details, member } = source;
  const { platform, inspections, unchecked, report } = input;
  const container = details === null ? null : describeContainer(details);
  const access = input.access.find((candidate) => candidate.member.system === system && candidate.member.name === name);
  if (system === null || access === undefined)
    return { source, effective: null, declared: null, file: null, container };

  // A server that is silent or full would only keep us waiting, or log one more rejected login.
  const isUnavailable = report.verdict.reasons.some(
    (reason) => reason.member === name && (hasTrait(reason, 'unqueryable') || hasTrait(reason, 'full')),
  );
  const ask =
    member?.reading.status === 'ok' && !isUnavailable ? inspections.get(system)?.readMemberSettings : undefined;
  const readConfig = () => readCurrentConfig({ platform, access, details }, systems[system].discovery);
  const [effective, config] = await Promise.all([
    ask ? unchecked.attempt(`the settings of ${name}`, () => ask(access)) : null,
    unchecked.attempt(`the configuration of ${name}`, readConfig),
  ]);
  return {
    source,
    effective,
    declared: config && listDeclared(config),
    file: config?.file ? flatten(config.file, []) : null,
    container,
  };
}

function describeContainer({ container, networks }: ContainerDetails): Settings {
  return {
    'the image': container.image,
    'the network': networks
      .map(({ name }) => name)
      .sort()
      .join(),
    'the memory limit': container.memoryLimitBytes === null ? '' : formatBytes(container.memoryLimitBytes),
  };
}

function listDeclared({ args, env }: MemberConfig): Settings {
  const settings = Object.entries(env).filter(([name]) => serverVariablePattern.test(name));
  // `--name=value`, `--name value…` or PostgreSQL's `-c name=value`. No argument can contain a NUL.
  for (const option of args.join('\0').split(/\0(?=-[-a-z])/i)) {
    const [, name, value = 'on'] = /^(?:--|-c\0)([\w.-]+)(?:[=\0](.*))?$/s.exec(option) ?? [];
    if (name !== undefined) settings.push([name, value.replaceAll('\0', ' ')]);
  }
  return Object.fromEntries(settings);
}

function flatten(value: unknown, path: readonly string[]): Settings {
  if (path.length > maxDepth) return {};
  if (!isUnknownRecord(value)) return { [path.join('.')]: String(value ?? '') };
  return Object.assign({}, ...Object.entries(value).map(([key, child]) => flatten(child, [...path, key])));
}

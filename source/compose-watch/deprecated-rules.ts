/**
 * Reads the rules under `x-develop`, the former name of `develop`. Compose still follows them in a service that has no
 * `develop` (docker/compose, pkg/compose/watch.go), also if that is only a dependency. The JSON of `config` omits a
 * service's extensions (compose-go, types/types.go), so this asks for the YAML.
 */

import { StackError } from '../base/errors.ts';
import { arrayOrEmpty, recordOrEmpty, stringOrEmpty, type UnknownRecord } from '../base/fields.ts';
import { createCall, splitByInput } from '../changes/compose/calls.ts';
import type { PreparedChange } from '../changes/compose/prepare.ts';
import { selectServices } from '../changes/compose/select.ts';
import type { ComposeCall, ServiceFacts } from '../changes/compose/types.ts';
import { parseYamlMapping } from '../config/yaml.ts';
import { type ComposeInput, createInputRunner } from '../platform/compose/project/config.ts';

/** The actions of these rules, by service. */
export type DeprecatedActions = ReadonlyMap<string, readonly string[]>;

const timeoutMs = 60_000;

/** Covers the dependencies of the `watched` services. @throws StackError `precondition` if Compose does not answer */
export async function readDeprecatedActions(
  change: PreparedChange,
  watched: readonly ServiceFacts[],
): Promise<DeprecatedActions> {
  const { facts, request, services } = change;
  const selection = selectServices(facts, request);
  const lacksDevelop = ({ name }: ServiceFacts): boolean =>
    services.some(({ declared, resolved }) => declared.name === name && resolved.develop === undefined);

  const actions = new Map<string, readonly string[]>();
  for (const group of splitByInput(watched)) {
    const dependencies = selection.dependenciesOf(group).filter(lacksDevelop);
    if (dependencies.length === 0) continue;

    const definitions = await readDefinitions(change, createCall({ facts, request, selection }, 'start', [], group));
    for (const { name } of dependencies)
      actions.set(name, [...(actions.get(name) ?? []), ...listActions(definitions[name])]);
  }
  return actions;
}

async function readDefinitions({ engine, inputs }: PreparedChange, call: ComposeCall): Promise<UnknownRecord> {
  const input = inputs[call.input] as ComposeInput;
  const compose = createInputRunner(engine, input, call.profiles);
  const { exitCode, stdout } = await compose(['config', '--no-consistency'], { timeoutMs });
  const config = exitCode === 0 ? parseYamlMapping(stdout) : null;
  if (config !== null) return recordOrEmpty(config.services);

  const message = `cannot watch: Compose cannot read ${input.project.path}; run \`docker compose config\` in its folder for details`;
  throw new StackError('precondition.invalid-compose-file', message);
}

function listActions(definition: unknown): readonly string[] {
  const { watch } = recordOrEmpty(recordOrEmpty(definition)['x-develop']);
  return arrayOrEmpty(watch).map((rule) => stringOrEmpty(recordOrEmpty(rule).action));
}

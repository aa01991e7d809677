/** The schema of a drill file, the YAML file that `paws-top drill --file` runs. */
import * as z from 'zod';
import { durationPattern, parseDurationMs } from '../../base/duration.ts';
import { isUnknownRecord } from '../../base/fields.ts';
import { memberPlaceholders } from '../../config/command-template.ts';
import { createAppsSchema } from '../../config/files/app-schema.ts';
import { commandSchema } from '../../config/files/faults-schema.ts';
import { unionChosenBy } from '../../config/files/validate.ts';
import { measuredSystems, proxyWriteSupportOf } from '../../ledger/measured-systems.ts';
import type { MeasuredSystem } from '../../model/drills/ledger.ts';
import type { LimitsBySystem } from '../../model/drills/report.ts';
import { faultTraits, platformFaultKinds } from '../../platform/faults/kinds.ts';
import { systemNames } from '../../systems/by-system.ts';
import type { Fault } from '../../systems/contract/drills/types.ts';
import { requestFaultNames } from '../inject/request-faults.ts';
import { drillCatalogue } from '../plan/catalogue.ts';
import { roleSelectors } from '../plan/targets.ts';

/** A condition that a step can wait for: the verdict is ok, or a system accepts writes. */
export type WaitCondition = 'ok' | `${MeasuredSystem}.writable`;

const maxSteps = 200;
const maxWaitMs = 3_600_000;

const normalise = (value: unknown): unknown => (typeof value === 'string' ? value.trim().toLowerCase() : value);
const keyword = <T extends string>(values: readonly T[]) => z.preprocess(normalise, z.enum(values));
const text = z.string().trim().min(1, 'must not be empty');
const list = <T extends z.ZodType>(item: T) => z.array(item).min(1, 'must have at least one entry');

function between(min: number, max: number, error = `must be a number from ${min} to ${max}`) {
  return z.number(error).min(min, error).max(max, error);
}

function durationSchema(error = 'must be a duration with a unit, such as 800ms, 25s or 2m') {
  return z.preprocess(normalise, z.string(error).regex(durationPattern, error)).transform(parseDurationMs);
}

const duration = durationSchema();

const percentError = 'must be a percentage such as 5%';
const percentText = z.string().regex(/^\d+(\.\d+)?\s*%$/, percentError);
const percentNumber = between(0, 100, percentError);
const percent = unionChosenBy([percentText.transform((typed) => Number.parseFloat(typed)), percentNumber], (value) =>
  typeof value === 'string' ? percentText : percentNumber,
);

const withoutUndefined = (record: object): object =>
  Object.fromEntries(Object.entries(record).filter(([, value]) => value !== undefined));

const systemLimits = z
  .strictObject({
    outage: duration.optional().describe('Maximum downtime (RTO), which is the length of the longest outage.'),
    writable: duration.optional().describe('Maximum time from the fault until writes are accepted again.'),
    lost: between(0, 1_000_000).optional().describe('Maximum data loss (RPO), in acknowledged writes.'),
  })
  .transform(({ outage, writable, lost }) => withoutUndefined({ outageMs: outage, writableMs: writable, lost }));
const appLimits = z
  .strictObject({
    outage: duration.optional().describe('Maximum downtime of each application.'),
    failed: percent.optional().describe('Maximum percentage of failed requests.'),
  })
  .transform(({ outage, failed }) => withoutUndefined({ outageMs: outage, failedPercent: failed }));
const expect = z
  .strictObject({
    ...Object.fromEntries(
      measuredSystems().map((system) => [system, systemLimits.optional().describe('Limits for a system.')]),
    ),
    app: appLimits.optional().describe('Limits for the applications.'),
  })
  .transform((limits) => limits as LimitsBySystem)
  .optional()
  .describe('Limits that the step must stay within.');

const platformFaults = platformFaultKinds.filter((kind) => faultTraits[kind].isInternal === undefined);
const faultKind = keyword([...platformFaults, ...requestFaultNames()] as Exclude<Fault['kind'], 'drain' | 'command'>[]);
const everySystem = keyword(['all']);
const someSystems = list(keyword(systemNames));
export const faultOptions = {
  target: text.meta({ description: 'A role, or the name of a member.', examples: [...roleSelectors()] }),
  from: unionChosenBy([everySystem, someSystems], (value) => (Array.isArray(value) ? someSystems : everySystem))
    .optional()
    .describe('For a partition fault: the systems to cut the target off from, as a list or "all".'),
  delay: duration.optional().describe('For a delay fault: the latency to add.'),
  jitter: duration.optional().describe('For a delay fault: the variation of the latency.'),
  percent: between(1, 100).optional().describe('For a loss fault: the percentage of packets to drop.'),
  kbit: between(8, 10_000_000).optional().describe('For a rate fault: the bandwidth limit in kbit/s.'),
};
const fault = z.strictObject({
  fault: faultKind.describe('The fault to inject.'),
  after: duration.optional().describe('Delay from the start of fault injection to this fault.'),
  ...faultOptions,
});
export type DrillFileFault = z.output<typeof fault>;

const holdKeyword = keyword(['recovered', 'none']);
const holdTime = durationSchema('must be "recovered", "none" or a duration such as 30s');
const breakOptions = {
  hold: unionChosenBy([holdKeyword, holdTime], (value) =>
    holdKeyword.safeParse(value).success ? holdKeyword : holdTime,
  )
    .optional()
    .describe('How long the fault stays in place.'),
  expect,
  'beyond-tolerance': z
    .boolean()
    .optional()
    .describe('Allow the step to take down more members than the system can lose.'),
};

const command = commandSchema([...memberPlaceholders, 'container']);

const directSystems = measuredSystems().filter((system) => proxyWriteSupportOf(system) === null);
const conditions: readonly WaitCondition[] = ['ok', ...directSystems.map((system) => `${system}.writable` as const)];
const stepKinds = {
  drill: z.strictObject({
    drill: text.meta({
      description: 'A drill from `paws-top drill --list`.',
      examples: drillCatalogue.map(({ id }) => id),
    }),
    expect,
  }),
  break: z.strictObject({ break: faultKind.describe('The fault to inject.'), ...faultOptions, ...breakOptions }),
  wait: z.strictObject({
    wait: duration.refine((ms) => ms <= maxWaitMs, '"wait" must be at most 60m').describe('Time to pause.'),
  }),
  until: z.strictObject({
    until: keyword(conditions).describe('Condition to wait for.'),
    within: duration.optional().describe('Timeout (default: 60s).'),
  }),
  run: z.strictObject({
    run: command.describe('Command that injects a fault.'),
    undo: command.describe('Command that undoes it. It must be safe to repeat.'),
    check: command.optional().describe('Command that exits with 0 during the fault, and else with 1.'),
    timeout: duration
      .refine((ms) => ms > 0 && ms <= maxWaitMs, '"timeout" must be from 1ms to 60m')
      .optional()
      .describe('Timeout of each command (default: 2m).'),
    target: faultOptions.target,
    ...breakOptions,
  }),
};
const severalFaults = z.strictObject({ break: list(fault).describe('The faults to inject.'), ...breakOptions });

const stepKeys = Object.values(stepKinds).flatMap(({ shape }) => Object.keys(shape));
/** Rejects a step that has no kind or several kinds, and names any misspelled key. */
const invalidStep = z
  .strictObject(Object.fromEntries(stepKeys.map((key) => [key, z.unknown().optional()])))
  .refine(() => false, `a step must have exactly one of the keys ${Object.keys(stepKinds).join(', ')}`);

/** The key of a step, such as `wait`, selects its schema, so that an error is reported against that schema alone. */
const step = unionChosenBy(
  [stepKinds.drill, stepKinds.break, severalFaults, stepKinds.wait, stepKinds.until, stepKinds.run],
  (value) => {
    if (!isUnknownRecord(value)) return invalidStep;
    const [schema, ...others] = Object.entries(stepKinds)
      .filter(([key]) => key in value)
      .map(([, kindSchema]) => kindSchema);
    if (schema === undefined || others.length > 0) return invalidStep;
    return Array.isArray(value.break) ? severalFaults : schema;
  },
);
export type DrillFileStep = z.output<typeof step>;

export const drillFileSchema = z
  .strictObject({
    name: text.optional().describe('Name of the run (default: the name of this file).'),
    app: createAppsSchema('required'),
    steps: list(step).max(maxSteps, `must have at most ${maxSteps} steps`).describe('Steps, run in order.'),
  })
  .meta({ title: 'paws-top drill file', description: 'The file given to `paws-top drill --file`.' });

/** The flags that describe the user's application and workload, for `drill` and `measure`. */

import type { WorkloadSettings } from '../../application/workload/workload.ts';
import { type HealthCheckedApp, type IdRule, parseApps, requireIds } from '../../base/app.ts';
import { durationPattern, parseDurationMs } from '../../base/duration.ts';
import type { ProjectFile } from '../../config/project-file.ts';
import { listStartPasswords } from '../../config/start-address.ts';
import { startupEnvVarNames } from '../../config/startup.ts';
import { selectedEngineEnvVar } from '../../platform/state-dir.ts';
import { conflictingFlagsError, invalidValueError } from '../flags.ts';
import type { AppFlags, WorkloadFlags } from './declaration.ts';

function fail(problem: string): never {
  throw invalidValueError(`--app: ${problem}`);
}

const parseHeader = (line: string) =>
  /^([^:]+):\s*(.*)$/s.exec(line)?.slice(1) ?? fail("a header must have the form 'Name: value'");

/** Matches `scheme://…` and `host:port/…`. Any scheme counts, so that a mistyped URL is not run as a command. */
const isUrl = (text: string | undefined): boolean => /^\s*(\w+:\/\/|[\w.-]+:\d+\/)/.test(text ?? '');

/** Requires `{id}` in an application that has a `read`. A rehearsal can do without it, but a drill cannot. */
export function requireDrillIds({ path, apps }: Pick<ProjectFile, 'path' | 'apps'>): readonly HealthCheckedApp[] {
  function refuse(problem: string): never {
    throw invalidValueError(`${path}: for a drill, ${problem}`);
  }
  for (const app of apps) if ('read' in app) requireIds(app, 'required', refuse);
  return apps;
}

/**
 * Builds the applications from the `--app*` flags. If `--app-write` is a URL, it takes the method and the body, and
 * also the status and the text unless there is an `--app`. If it is a command, it takes only the text. Every URL gets
 * the headers.
 */
export function parseAppFlags(flags: AppFlags, ids: IdRule = 'required'): readonly HealthCheckedApp[] {
  const { app, appCommand, appWrite, appRead, appReadWithin: within, appHeader } = flags;
  const { appMethod: method, appBody: body, appStatus: status, appText: text } = flags;
  const headers = appHeader.length === 0 ? undefined : Object.fromEntries(appHeader.map(parseHeader));
  // The options of the health checks in `--app`.
  const checkOptions = isUrl(appWrite) ? { status, text } : { method, body, status, text };
  const hasUrl = app.length > 0 || isUrl(appWrite) || isUrl(appRead);
  // The text needs no URL if `--app-write` is given, because a command's output can be checked for it too.
  const httpOnlyOptions = appWrite === undefined ? checkOptions : { ...checkOptions, text: undefined };
  const hasHttpOnlyOptions = Object.values(httpOnlyOptions).some((value) => value !== undefined);
  const hasOptionsWithoutUrl = hasHttpOnlyOptions && app.length === 0 && !isUrl(appWrite);
  if (hasOptionsWithoutUrl || (headers && !hasUrl))
    fail(
      'a URL is required for --app-method, --app-header, --app-body, --app-status and --app-text; a command takes its own options',
    );

  const apps: object[] = app.map((url) => ({ url, headers, ...checkOptions }));
  if (appCommand !== undefined) apps.push({ command: appCommand });

  const toRequest = (target: string | undefined, options: Readonly<Record<string, unknown>>) => {
    if (target === undefined) return undefined;
    return isUrl(target) ? { url: target, headers, ...options } : { command: target, text: options.text };
  };

  const readOptions = { within, text: flags.appReadText, count: flags.appReadCount };
  const [givenOption] = Object.entries(readOptions).find(([, value]) => value !== undefined) ?? [];
  if (givenOption && appRead === undefined) throw conflictingFlagsError(`--app-read-${givenOption} needs --app-read`);
  const read = appRead === undefined ? undefined : { ...toRequest(appRead, {}), ...readOptions };
  const writeOptions = app.length === 0 ? { method, body, status, text } : { method, body };
  if (appWrite !== undefined || read !== undefined) apps.push({ write: toRequest(appWrite, writeOptions), read });
  return parseApps(apps, fail, ids);
}

/** Removes the variables that paws-top sets for its watchdog, one of which holds passwords, from a user's command. */
export function removeInternalVariables(env: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
  const internal: readonly string[] = [...Object.values(startupEnvVarNames), selectedEngineEnvVar];
  return Object.fromEntries(Object.entries(env).filter(([name]) => !internal.includes(name)));
}

const connectTimeoutMs = 60_000;
/** The limit of `--warm-up`. It must stay well below the hour after which the watchdog removes the test writes. */
const maxWarmUpMs = 600_000;

/** Returns undefined without `--workload`. @throws StackError `usage` */
export function parseWorkloadFlags(flags: WorkloadFlags, env: NodeJS.ProcessEnv): WorkloadSettings | undefined {
  const { workload: command } = flags;
  function parseDuration(flag: string, value: string | undefined): number | null {
    if (value === undefined) return null;
    if (command === undefined) throw conflictingFlagsError(`${flag} needs --workload`);
    if (!durationPattern.test(value)) throw invalidValueError(`${flag} must be a duration, such as 0s, 30s or 2m`);
    return parseDurationMs(value);
  }

  const stopAfterMs = parseDuration('--stop-workload', flags.stopWorkload);
  const warmUpMs = parseDuration('--warm-up', flags.warmUp) ?? 0;
  if (warmUpMs > maxWarmUpMs) throw invalidValueError('--warm-up must be at most 10m');
  if (command === undefined) return undefined;
  if (command.trim() === '') throw invalidValueError("--workload must be a command, such as 'npm test'");

  return {
    command,
    env: removeInternalVariables(env),
    stopAfterMs,
    warmUpMs,
    connectTimeoutMs,
    secrets: listStartPasswords(env),
  };
}

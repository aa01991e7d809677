/** `up PROFILE` and `profile PROFILE`, from the observer to the steps, on the included stack's file and a fake engine. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { observe } from '../../source/changes/observe/observation.ts';
import { planChange } from '../../source/changes/plan/planners.ts';
import { toSession } from '../../source/changes/session.ts';
import { flatten, kindOf, listLines } from '../../source/changes/steps/kinds.ts';
import {
  type ComposeFile,
  listComposeProfiles,
  servicesInProfile,
} from '../../source/platform/compose/compose-file.ts';
import { fakeActionDependencies } from '../actions/fake-dependencies.ts';
import { fakePatroni } from '../actions/fake-patroni.ts';
import { parseComposeFile } from '../helpers/compose-file.ts';
import { healthySnapshot, missing, stopped, withChanges } from '../helpers/snapshots.ts';
import { fullStack } from '../platform/containers.ts';

const text = readFileSync(join(import.meta.dirname, '../../compose/compose.yaml'), 'utf8');
const file = parseComposeFile(text, {}) as ComposeFile;
const profiles = listComposeProfiles(file);
const isMember = (name: string): boolean => /^(patroni|redis|sentinel)/.test(name);

const cases = profiles.flatMap((from) =>
  profiles.flatMap((to) => (['running', 'stopped', 'absent'] as const).map((members) => ({ from, to, members }))),
);

test.each(cases)('$from → $to, with the members $members', async ({ from, to, members }) => {
  const full = healthySnapshot(
    {},
    { patroniLeader: from === 'full' ? 'patroni3' : 'patroni1', syncStandbys: ['patroni2'] },
  );
  const present = servicesInProfile(file, from).map(({ name }) => name);
  const change = (name: string) => {
    if (!present.includes(name) || (members === 'absent' && isMember(name))) return [missing(name)];
    return members === 'stopped' && isMember(name) ? [stopped(name)] : [];
  };
  const snapshot = withChanges(full, ...full.containers.flatMap(({ service }) => change(service ?? '')));
  const { access } = await fakePatroni({ config: { ttl: 20 } });
  const session = toSession(
    fakeActionDependencies(snapshot, { access, composeFile: file, containers: fullStack() }).dependencies,
  );

  async function plan(isUp: boolean) {
    const request = { kind: 'profile', profile: to, options: {}, isUp, isPrepared: true } as const;
    const [{ steps, blockers }] = planChange(
      await observe(session, request, undefined, new AbortController().signal),
      {},
    );
    // `up` also waits if nothing changes.
    const lines = listLines(steps).filter(({ kind }) => kind !== 'await');
    return { lines, claims: flatten(steps).flatMap((step) => kindOf(step).claims(step)), blockers };
  }
  const byProfile = await plan(false);
  expect(await plan(true)).toEqual(byProfile);

  const wanted = servicesInProfile(file, to).map(({ name }) => name);
  const existing = snapshot.containers.filter(({ state }) => state !== 'missing');
  const namesOf = (kind: string) =>
    byProfile.lines
      .filter((line) => line.kind === kind)
      .flatMap(({ names }) => names)
      .sort();
  expect(namesOf('remove')).toEqual(
    existing
      .map(({ service }) => service)
      .filter((name) => !wanted.includes(name ?? ''))
      .sort(),
  );
  expect(namesOf('start')).toEqual(
    wanted.filter((name) => !existing.some(({ service, state }) => service === name && state === 'running')).sort(),
  );
});

import { type Operated, operated } from '../../actions/operated.ts';
import { rosterFrom, volumesOf } from '../../actions/profile/roster.ts';
import { list } from '../../base/format.ts';
import type { ComposeService } from '../../engine/compose/compose-file.ts';
import { survey } from '../../systems/find/survey.ts';
import type { Needed } from '../../systems/kit/actions/needed.ts';
import { twice } from '../../systems/kit/until.ts';
import type { Prepared } from './up-prepare.ts';

/** How long a newly started member may take to respond. */
const answerDeadlineMs = 20_000;

/** Finds the services outside the profile that must run so that the profile's members can lead with the existing data. */
export type Beside = {
  /** Returns the services needed according to the stored data, before anything starts. */
  before(): Promise<readonly string[]>;
  /** Returns the services needed according to the profile's own members, once these are running. */
  after(): Promise<readonly string[]>;
};

/** Returns null if no service outside the profile has data. The finder lists only stopped services, and prints the reason. */
export async function openNeeded(given: Prepared, services: readonly ComposeService[]): Promise<Beside | null> {
  const { project, progress, setup, signal } = given;
  const volumes = await volumesOf(setup.cli, project.name);
  const roster = rosterFrom(project, services, volumes);
  const absent = roster.filter(({ stays, hasData }) => !stays && hasData);
  if (absent.length === 0) return null;
  let asked: readonly Operated[] = (await operated()).filter(({ system }) =>
    absent.some(({ role }) => role === system),
  );

  const running = async (): Promise<ReadonlySet<string | null>> => {
    const ours = (await twice(setup.engine.list)).filter(({ container }) => container.project === project.name);
    return new Set(ours.filter(({ container }) => container.state === 'running').map((each) => each.container.service));
  };
  const ground = async () => ({
    roster,
    services: project.file.services,
    running: await running(),
    volumes,
    cli: setup.cli,
    signal,
    deadlineMs: answerDeadlineMs,
  });

  async function told(needed: Needed | null): Promise<readonly string[]> {
    if (needed === null) return [];
    const there = await running();
    const missing = needed.services.filter((service) => !there.has(service));
    if (needed.why !== null && needed.services.length === 0) progress.note(needed.why);
    if (missing.length > 0) progress.note(`${needed.why}: starting ${list(missing)} too, for a while`);
    return missing;
  }

  return {
    async before() {
      const now = await ground();
      const answers = await Promise.all(
        asked.map(async (one) => ({ one, needed: (await one.needed?.byData?.(now)) ?? null })),
      );
      asked = answers.flatMap(({ one, needed }) => (needed === null ? [one] : []));
      return (await Promise.all(answers.map(({ needed }) => told(needed)))).flat();
    },
    async after() {
      const { access } = await survey(setup.engine, await setup.engine.list(), { project: project.name });
      const now = { ...(await ground()), access };
      const all = asked.map(async ({ needed }) => told((await needed?.byMembers(now)) ?? null));
      return (await Promise.all(all)).flat();
    },
  };
}

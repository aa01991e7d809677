/** A member's data may be deleted on purpose only if the member could copy it again. No option overrides a known obstacle. */
import { sanitizeLine } from '../base/format.ts';
import { storageKeyOf } from '../base/topology.ts';
import type { MemberAccess } from '../model/access.ts';
import type { Danger, StackChange } from '../model/guard.ts';
import type { Report } from '../model/report.ts';
import type { ContainerDetails } from '../platform/container.ts';
import type { Platform } from '../platform/platform.ts';
import { clustersIn } from '../stack/clusters.ts';
import { systemByName } from '../systems/systems.ts';
import { toDoubt } from './doubt.ts';
import { dataRulesBySystem } from './rules.ts';

type Stack = {
  readonly platform: Platform;
  readonly containers: readonly ContainerDetails[];
  readonly access: readonly MemberAccess[];
  readonly report: Report;
};

/** `refusal` says why the changes must not be made. Otherwise, `doubts` say what could not be checked. */
export type WipeCheck = { readonly refusal: string | null; readonly doubts: readonly Danger[] };

/** Checks that each member whose data the changes delete could copy it from its leader again. @throws StackError */
export async function checkWipes(stackChanges: readonly StackChange[], stack: Stack): Promise<WipeCheck> {
  const wipes = stackChanges.flatMap(({ containers }) => containers).filter(({ disruption }) => disruption === 'wipe');
  const wiped = stack.access.filter(({ member }) => wipes.some(({ container }) => container === storageKeyOf(member)));

  const doubts: Danger[] = [];
  for (const access of wiped) {
    const { system, name, container } = access.member;
    const source = findSource(access, stack);
    if (source === undefined) continue;

    const details = stack.containers.find((candidate) => candidate.container.name === container) ?? null;
    const member = { platform: stack.platform, access, details };
    const check = await dataRulesBySystem.get(system)?.checkCopy?.(member, source);
    if (check === undefined) continue;
    if ('unknowns' in check) {
      doubts.push(
        ...check.unknowns.map((what) =>
          toDoubt(sanitizeLine(`${name} may be left empty: it is unknown whether ${what}`)),
        ),
      );
      continue;
    }

    const problem = `${name} could not copy its data from ${source.member.name} again, and would be left empty`;
    return { refusal: sanitizeLine(`${problem}: ${check.obstacle}; correct that first`), doubts: [] };
  }
  return { refusal: null, doubts };
}

/** Returns the leader of the member's cluster, which it would copy its data from. */
function findSource({ member: { system, name } }: MemberAccess, { report, access }: Stack): MemberAccess | undefined {
  const cluster = clustersIn(report, system).find((entry) => entry.report.members.some((row) => row.name === name));
  const leader = cluster && systemByName(system)?.leader?.(cluster.report);
  return access.find(({ member }) => member.system === system && member.name === leader);
}

import { StackError } from '../base/errors.ts';
import { isNetworkFault } from '../systems/kit/drills/fault-kinds.ts';
import type { Drill, Seen } from '../systems/kit/drills/types.ts';
import { systems } from '../systems/systems.ts';
import { catalogue, expected } from './catalogue.ts';
import { cutsAcrossHosts, hostCuts } from './host-cut.ts';
import { membersOf, toldBy } from './measured.ts';
import { requestCalled } from './requests.ts';
import { roleOf, systemOf } from './targets.ts';

/** Returns the drills that apply to this stack: it has every system that they inject faults into or measure. */
export function drillsFor(seen: Seen): readonly Drill[] {
  const has = (system: string | null) => system === null || membersOf(seen.snapshot, system).length > 0;
  return [...catalogue.filter((drill) => !cutsAcrossHosts(drill, seen)), ...hostCuts(seen)].filter((drill) =>
    drill.breaks.every(({ fault, target }) => {
      const system = typeof target === 'string' ? roleOf(target).system : null;
      const asked = requestCalled(fault.kind)?.system ?? null;
      return has(asked) && has(system) && (system === null || has(toldBy(system)));
    }),
  );
}

/**
 * Finds a drill by name. `slow-network:redis2` means that network drill, targeted at that member.
 * @throws StackError `usage`, listing the valid names
 */
export function findDrill(word: string, seen: Seen): Drill {
  const [id, name] = word.split(':', 2);
  const drills = drillsFor(seen);
  const whole = drills.find((one) => one.id === word);
  if (whole !== undefined) return whole;
  const drill = drills.find((one) => one.id === id) ?? catalogue.find((one) => one.id === id);
  if (drill === undefined) {
    throw new StackError('usage', `no drill is called "${word}"; there are ${drills.map((one) => one.id).join(', ')}`);
  }
  return name === undefined ? drill : aimed(drill, name, seen);
}

function aimed(drill: Drill, name: string, seen: Seen): Drill {
  const [only] = drill.breaks;
  if (only === undefined || drill.breaks.length > 1 || !isNetworkFault(only.fault)) {
    const aimable = catalogue.filter((one) => one.breaks.every(({ fault }) => isNetworkFault(fault)));
    const ids = aimable.map((one) => one.id).join(', ');
    throw new StackError('usage', `"${drill.id}" chooses its target by role; a member can be named for ${ids}`);
  }
  const system = systemOf(name, seen);
  const watched = system === null ? null : toldBy(system);
  if (watched === null) {
    const names = Object.keys(systems).flatMap((one) => membersOf(seen.snapshot, one).map((member) => member.name));
    throw new StackError('usage', `no member is called "${name}"; there are ${names.join(', ')}`);
  }
  const [{ outage = 'expected' } = {}] = Object.values(drill.expects);
  return {
    ...drill,
    id: `${drill.id}:${name}`,
    does: `${drill.label[0]?.toUpperCase()}${drill.label.slice(1)}, at ${name}.`,
    breaks: [{ fault: only.fault, target: { member: name } }],
    expects: { [watched]: expected(watched, { change: 'either', outage }) },
  };
}

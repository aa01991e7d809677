import type { Member } from '../../base/topology.ts';
import type { Snapshot } from '../../model/snapshot.ts';
import type { System } from '../../systems/system.ts';
import { systems } from '../../systems/systems.ts';

/** Remembers which members have replicated from which, because two that stop doing so look like independent servers. */
export class SeenLinks {
  readonly #sources = new Map<string, readonly string[]>();

  record(snapshot: Snapshot): void {
    for (const [system, { listLiveLinks }] of Object.entries<System>(systems)) {
      for (const { member, source } of listLiveLinks?.(snapshot) ?? []) {
        const key = keyOf({ system, name: member });
        const known = this.#sources.get(key) ?? [];
        if (!known.includes(source)) this.#sources.set(key, [...known, source]);
      }
    }
  }

  sourcesOf(member: Pick<Member, 'system' | 'name'>): readonly string[] | undefined {
    return this.#sources.get(keyOf(member));
  }

  /** Forgets a member that has left the stack, so that another may take its name. */
  forget(member: Pick<Member, 'system' | 'name'>): void {
    this.#sources.delete(keyOf(member));
    for (const [key, sources] of this.#sources) {
      const remaining = sources.filter((source) => source !== member.name);
      if (key.startsWith(`${member.system} `)) this.#sources.set(key, remaining);
    }
  }
}

const keyOf = ({ system, name }: Readonly<Record<'system' | 'name', string>>): string => `${system} ${name}`;

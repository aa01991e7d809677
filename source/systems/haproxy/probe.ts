import type { MemberAccess } from '../../engine/types.ts';
import { createPersistentProbe, formatMemberLabel } from '../kit/connection.ts';
import type { Probe } from '../kit/probe.ts';
import type { HaproxyStatus } from './parse-stats.ts';
import { openStatsPage } from './statistics.ts';

export const openHaproxyProbe = (access: MemberAccess, timeoutMs: number): Probe<HaproxyStatus> =>
  createPersistentProbe({
    subject: formatMemberLabel(access.member.name, access.endpoint),
    endpoint: access.endpoint,
    timeoutMs,
    open: () => openStatsPage(access),
    query: (statistics) => statistics.read(),
  });

import type { Access } from '../../engine/types.ts';
import { createPersistentProbe, subjectOf } from '../kit/connection.ts';
import type { Probe } from '../kit/probe.ts';
import type { HaproxyStatus } from './parse-stats.ts';
import { openStatistics } from './statistics.ts';

export const openHaproxyProbe = (access: Access, deadlineMs: number): Probe<HaproxyStatus> =>
  createPersistentProbe({
    subject: subjectOf(access.member.name, access.endpoint),
    endpoint: access.endpoint,
    deadlineMs,
    open: () => openStatistics(access),
    ask: (statistics) => statistics.read(),
  });

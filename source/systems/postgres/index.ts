/**
 * The interface that other systems, such as Patroni, use. This file is loaded before the first frame is drawn, so all
 * code that queries a server is imported lazily.
 */
export { interpretPrimaryFact, primaryChanges, streamingChanges } from './changes.ts';
export {
  describeRefusals,
  explainStalledSessions,
  findPostgresClientProblems,
  findSessionToEnd,
  formatClientName,
} from './client-problems.ts';
export type { Login } from './inspection/logins.ts';
export { postgresPrimariesIn, postgresServersIn, postgresSystemNames } from './servers.ts';
export { assessCommits, parseSyncStandbyNames } from './sync-commits.ts';
export type { ManagerStatus, PostgresManager, PostgresProbeResult, ReplicationSlot } from './types.ts';

export const loadPostgresClient = () => import('./client.ts');
export const loadPostgresQueries = () => import('./query-once.ts');
export const loadPostgresProbe = () => import('./probes/probe.ts');
export const loadPostgresSessions = () => import('./clients/queries.ts');
export const loadPostgresOperations = () => import('./actions/operations.ts');
export const loadPostgresConsole = () => import('./console.ts');
export const loadPostgresInspection = () => import('./inspection/inspection.ts');
export const loadPostgresLogins = () => import('./inspection/logins.ts');
export const loadPostgresClientProbe = () => import('./inspection/client-probe.ts');
export const loadPostgresRules = () => import('./diagnosis/shared.ts');
export const loadPostgresCrash = () => import('./drills/crash.ts');
export const loadConnectionStrings = () => import('./connection-string.ts');
export const loadLibpq = () => import('./libpq.ts');

export { postgresUndoSteps, postgresWriteSupport } from './writes.ts';
export const loadPostgresData = () => import('./data.ts');
export const loadBaseBackupCheck = () => import('./inspection/base-backup.ts');
export const loadUnloggedTables = () => import('./unlogged-tables.ts');

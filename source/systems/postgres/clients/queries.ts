import { readLogLines } from '../../../platform/log-lines.ts';
import type { ClientQueries } from '../../contract/sessions.ts';
import { openActivityProbe } from '../statements/activity.ts';
import { explainSessionQuery, fetchFullQueryText } from './explain.ts';
import { otherPostgresLibraries, postgresLibraries } from './libraries.ts';
import { postgresClientRemedies } from './remedies.ts';
import { openSessionsProbe } from './sessions.ts';

const writeStatement = /^\s*(begin\s*;\s*)?(insert|update|delete|merge)\b/i;
const rollbackStatement = /^\s*rollback\b/i;
/** The server logs the statement on the line after the error. One that mentions `paws_top` is not a client's. */
const rejectedClientWrite = / in a read-only transaction.*\n(?!.*paws_top)./;

/** A rejected write remains the session's last query. If the client then rolled back, only the server log shows the write. */
const findWritingSessions: NonNullable<ClientQueries['writing']> = async (sessions, _, log) => {
  const writers = sessions.filter(({ query }) => writeStatement.test(query));
  const rolledBack = sessions.filter(({ query }) => rollbackStatement.test(query));
  if (rolledBack.length === 0) return writers;

  const halfMinuteAgo = Math.floor(Date.now() / 1_000) - 30;
  const lines = await readLogLines(log, { tail: 200, since: String(halfMinuteAgo) });
  const text = lines.map((line) => line.text).join('\n');
  return rejectedClientWrite.test(text) ? [...writers, ...rolledBack] : writers;
};

export const postgresClientQueries: ClientQueries = {
  sessions: openSessionsProbe,
  activity: openActivityProbe,
  fullQuery: fetchFullQueryText,
  explain: explainSessionQuery,
  writing: findWritingSessions,
  remedies: postgresClientRemedies,
  libraries: [...postgresLibraries, ...otherPostgresLibraries],
};

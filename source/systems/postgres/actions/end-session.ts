import { StackError } from '../../../base/errors.ts';
import { stringOrEmpty, stringOrNull } from '../../../base/fields.ts';
import { sanitizeLine } from '../../../base/format.ts';
import { redactSql } from '../../../base/redact/sql.ts';
import { pollUntilTrue } from '../../../base/wait.ts';
import type { MemberAccess } from '../../../model/access.ts';
import { cancelChoice, cancelledMessage, createActionPreview, refusedPreview } from '../../contract/actions/preview.ts';
import { findMemberAccess } from '../../contract/actions/targets.ts';
import type { Action } from '../../contract/actions/types.ts';
import { queryPostgresOnce, withLogging } from '../query-once.ts';
import type { PostgresSystem } from '../servers.ts';

/** Reads one session. Includes its query only if that has run for 3 s: a shorter one may end before the user confirms. */
const sessionQuery = `
select usename as user, datname as database, application_name as application, backend_type as kind,
  to_char(backend_start at time zone 'UTC', 'YYYY-MM-DD HH24:MI:SS') as since,
  case when state = 'active' and clock_timestamp() - query_start > interval '3 s' then left(query, 300) end as runs
from pg_stat_activity where pid = $1::int`;

const endTimeoutMs = 10_000;

const readSession = async (access: MemberAccess, pid: string) =>
  (await queryPostgresOnce(access, sessionQuery, [pid]))[0];

/** These functions only send a signal (PostgreSQL manual, Server Signaling Functions), so the action polls for the result. */
const signalFunctions = { cancel: 'pg_cancel_backend', end: 'pg_terminate_backend' } as const;

export const createEndSessionAction = (system: PostgresSystem): Action => ({
  id: `${system.name}.end-session`,
  label: 'End a session',
  description: 'Cancels the query of a session on this member, or terminates the session.',
  scope: 'member',
  system: system.name,
  danger: 'disrupts',
  acceptsMultiple: false,
  prompt: { label: 'Process', hint: 'the pid, as shown in Sessions (Q) and pg_stat_activity', initial: '' },
  unavailable({ member, name }, { snapshot }) {
    const server = snapshot[system.name]?.find((row) => row.name === (member ?? name));
    return server?.reading.status === 'ok' ? null : `no answer from ${system.title}`;
  },
  async preview({ targets: [target], input, dependencies }) {
    if (target === undefined || !/^\d{1,9}$/.test(input)) return refusedPreview('the pid must be a number');

    const access = await findMemberAccess(dependencies, system.name, target.member ?? target.name);
    const row = await readSession(access, input);
    if (row === undefined) return refusedPreview(`${target.name} has no session with pid ${input}`);

    const application = sanitizeLine(stringOrEmpty(row.application));
    const isClient = stringOrEmpty(row.kind) === 'client backend';
    const protectedOwner = isClient ? /^(Patroni|paws-top)\b/.exec(application)?.[0] : 'PostgreSQL';
    if (protectedOwner !== undefined) return refusedPreview(`session ${input} belongs to ${protectedOwner} itself`);

    const runningQuery = stringOrNull(row.runs);
    const user = sanitizeLine(stringOrEmpty(row.user));
    const database = sanitizeLine(stringOrEmpty(row.database));
    const applicationNote = application === '' ? '' : `, as "${application}"`;
    const cancelSql = `select ${signalFunctions.cancel}(${input})`;
    const endSql = `select ${signalFunctions.end}(${input})`;
    return createActionPreview({
      effects: [
        `${user} is connected to ${database}${applicationNote} (since ${stringOrEmpty(row.since)} UTC).`,
        ...(runningQuery === null
          ? []
          : [`Cancelling makes this query fail: ${sanitizeLine(redactSql(runningQuery, true))}`]),
        'Ending the session rolls back its open transaction, and the client must reconnect.',
      ],
      commands: [...(runningQuery === null ? [] : [`${cancelSql}   -- cancel`]), `${endSql}   -- end`],
      choices: [
        ...(runningQuery === null ? [] : [{ id: 'cancel', label: 'cancel its query', commands: [cancelSql] }]),
        { id: 'end', label: 'end the session', commands: [endSql] },
        { ...cancelChoice, label: 'do nothing' },
      ],
    });
  },
  async run({ targets: [target], input, dependencies, choice }) {
    if (choice === cancelChoice.id) return cancelledMessage;
    if (target === undefined) throw new StackError('internal', 'no member is selected');

    const isCancel = choice === 'cancel';
    const access = await findMemberAccess(dependencies, system.name, target.member ?? target.name);
    const before = await readSession(access, input);
    const signalFunction = isCancel ? signalFunctions.cancel : signalFunctions.end;
    await queryPostgresOnce(withLogging(access), `select ${signalFunction}($1::int)`, [input]);

    const what = isCancel ? `the query of session ${input} has ended` : `session ${input} has ended`;

    const checkEnded = async () => {
      const current = await readSession(access, input);
      // A different start time means that a new session has reused the pid.
      return current === undefined || current.since !== before?.since || (isCancel && current.runs === null);
    };

    await pollUntilTrue(checkEnded, { intervalMs: 100, timeoutMs: endTimeoutMs, what });
    return what;
  },
});

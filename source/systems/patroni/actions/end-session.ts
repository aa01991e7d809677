import { StackError } from '../../../base/errors.ts';
import { sanitizeLine } from '../../../base/format.ts';
import { redactSql } from '../../../base/redact/sql.ts';
import type { Access } from '../../../engine/types.ts';
import { textOf, textOrNull } from '../../kit/fields.ts';
import { cancelChoice, previewOf, refusedPreview } from '../../kit/preview.ts';
import type { Action, ActionDependencies, Target } from '../../kit/types.ts';
import { pollUntil } from '../../kit/until.ts';
import { queryPostgresOnce } from '../ask/query-once.ts';
import { patroniConnectionTo } from './rest.ts';
import { patroniUnavailableReason } from './restart.ts';

/** Returns the query text only after 3 s of runtime: a shorter query may be over by the time the user confirms. */
const query = `
select usename as user, datname as database, application_name as application, backend_type as kind,
  to_char(backend_start at time zone 'UTC', 'YYYY-MM-DD HH24:MI:SS') as since,
  case when state = 'active' and clock_timestamp() - query_start > interval '3 s' then left(query, 300) end as runs
from pg_stat_activity where pid = $1::int`;

const endTimeoutMs = 10_000;

const accessOf = async (means: ActionDependencies, { member, name }: Target): Promise<Access> =>
  patroniConnectionTo(await means.access(), member ?? name);

const readSession = async (access: Access, pid: string) => (await queryPostgresOnce(access, query, [pid]))[0];

/** These functions only send a signal (PostgreSQL manual, Server Signaling Functions), so the action polls for the result. */
const signalFunctions = { cancel: 'pg_cancel_backend', end: 'pg_terminate_backend' } as const;

export const endSession: Action = {
  id: 'patroni.end-session',
  label: 'End a session',
  does: 'Cancels what a session of this Postgres runs, or ends the session.',
  scope: 'member',
  system: 'patroni',
  danger: 'disrupts',
  many: false,
  ask: { what: 'Process', hint: 'its pid, as the sessions (Q) and pg_stat_activity show it', initial: '' },
  unavailable: patroniUnavailableReason,
  async preview({ targets: [target], input, means }) {
    if (target === undefined || !/^\d{1,9}$/.test(input)) return refusedPreview('a process is a number: its pid');
    const row = await readSession(await accessOf(means, target), input);
    if (row === undefined) return refusedPreview(`${target.name} has no session ${input}: it has ended`);
    const application = sanitizeLine(textOf(row.application));
    const owner = textOf(row.kind) !== 'client backend' ? 'PostgreSQL' : /^(Patroni|paws-top)\b/.exec(application)?.[0];
    if (owner !== undefined) return refusedPreview(`the session ${input} is one of ${owner}'s own`);
    const runs = textOrNull(row.runs);
    const applicationNote = application === '' ? '' : `, as "${application}"`;
    return previewOf({
      effects: [
        `${sanitizeLine(textOf(row.user))} is connected to ${sanitizeLine(textOf(row.database))}${applicationNote}, since ${textOf(row.since)} UTC.`,
        ...(runs === null ? [] : [`To cancel ends this with an error: ${sanitizeLine(redactSql(runs, true))}`]),
        'To end the session undoes its open transaction; its client has to connect anew.',
      ],
      literal: [
        ...(runs === null ? [] : [`select ${signalFunctions.cancel}(${input})   -- cancel`]),
        `select ${signalFunctions.end}(${input})   -- end`,
      ],
      choices: [
        ...(runs === null ? [] : [{ id: 'cancel', label: 'cancel its query' }]),
        { id: 'end', label: 'end the session' },
        cancelChoice,
      ],
    });
  },
  async run({ targets: [target], input, means, choice }) {
    if (target === undefined) throw new StackError('internal', 'nobody is meant');
    const cancels = choice === 'cancel';
    const access = await accessOf(means, target);
    const before = await readSession(access, input);
    await queryPostgresOnce(access, `select ${signalFunctions[cancels ? 'cancel' : 'end']}($1::int)`, [input]);
    const what = cancels ? `the query of session ${input} has ended` : `the session ${input} has ended`;
    await pollUntil(
      async () => {
        const now = await readSession(access, input);
        const isOver = now === undefined || now.since !== before?.since || (cancels && now.runs === null);
        return isOver ? true : null;
      },
      { everyMs: 100, deadlineMs: endTimeoutMs, what },
    );
    return what;
  },
};

/**
 * Queries that survive a missing or forbidden view or function, as on managed services and hardened servers. A query is a
 * list of sections, which are sent as one statement. The sections that a server refuses are left out.
 */

import { recordOrEmpty, stringOrEmpty, type UnknownRecord } from '../../../base/fields.ts';
import { systemErrorCodeOf } from '../../clients/failures.ts';
import type { PostgresClient } from '../client.ts';

/** Each value is a SELECT that returns at most one row. Its key says what it reads, and is shown if that fails. */
export type Sections = Readonly<Record<string, string>>;

/** The server's error message for each section that it refuses. */
export type Refusals = Readonly<Record<string, string>>;

/** How often refused sections are tried again, so that a new GRANT is noticed. */
const recheckIntervalMs = 30_000;

/**
 * Remembers the refusals by target (server, role and database), and then by the query's name. A target is listed once
 * it has refused anything. The map outlives the connections, because most of them are brief.
 */
const restrictedTargets = new Map<string, Map<string, { readonly refusals: Refusals; readonly at: number }>>();

/**
 * The SQLSTATE classes of errors that concern the connection, the server's load or a lock, and not what was asked
 * (PostgreSQL manual, appendix A).
 */
const transientCodes = '^(08|25|28|3D|40|53|57|55P03)';

function isRefusal(error: unknown): boolean {
  const code = systemErrorCodeOf(error);
  const isSqlState = /^[0-9FHPX][0-9A-Z]{4}$/.test(code);
  return isSqlState && !new RegExp(transientCodes).test(code);
}

/** Joins the allowed sections to one empty row, so that a section without a row yields nulls. */
export function joinSections(sections: Sections, refusals: Refusals = {}): string {
  const allowed = Object.entries(sections).filter(([label]) => !(label in refusals));
  // OFFSET keeps the planner from merging the sections, so each WHERE still guards its own columns.
  const joins = allowed.map(([, sql], index) => `\nleft join (${sql} offset 0) as section${index} on true`);
  return `select * from (select) as one${joins.join('')}`;
}

/**
 * Returns the columns of all sections that the server allows, as one row. Only a server's first refusal reaches its log.
 * With `isPolled`, the statement is prepared under `name`.
 */
export async function querySections(
  client: Pick<PostgresClient, 'query' | 'target'>,
  name: string,
  sections: Sections,
  { isPolled = false } = {},
): Promise<{ readonly row: UnknownRecord; readonly refusals: Refusals }> {
  async function run(refusals: Refusals) {
    const text = joinSections(sections, refusals);
    // The text depends on which sections are left out, so their indexes become part of the prepared statement's name.
    const omitted = Object.keys(refusals).map((label) => Object.keys(sections).indexOf(label));
    const statement = isPolled ? { name: ['paws-top', name, ...omitted].join('-'), text } : text;
    const rows = await client.query(statement);
    return { row: recordOrEmpty(rows[0]), refusals };
  }

  async function refreshRefusals(): Promise<Refusals> {
    const refusals = await findRefusals(client, sections);
    if (Object.keys(refusals).length > 0 && !restrictedTargets.has(client.target))
      restrictedTargets.set(client.target, new Map());
    restrictedTargets.get(client.target)?.set(name, { refusals, at: performance.now() });
    return refusals;
  }

  // If the server has refused a section before, test the sections first (unless that was done recently), so that no
  // further errors reach its log. Otherwise send the query at once.
  const checksByQuery = restrictedTargets.get(client.target);
  const lastCheck = checksByQuery?.get(name);
  const isDue =
    checksByQuery !== undefined && (lastCheck === undefined || performance.now() - lastCheck.at > recheckIntervalMs);
  if (isDue) return run(await refreshRefusals());

  try {
    return await run(lastCheck?.refusals ?? {});
  } catch (error) {
    if (!isRefusal(error)) throw error;
    return run(await refreshRefusals());
  }
}

/**
 * Tries all sections in one round trip. An error that PL/pgSQL traps is not logged. A DO block cannot return a value,
 * so it passes the result on in a setting.
 */
async function findRefusals(client: Pick<PostgresClient, 'query'>, sections: Sections): Promise<Refusals> {
  const [row] = await client.query<UnknownRecord>(`do $check$
declare
  section record;
  refusals jsonb := '{}';
begin
  for section in select * from json_each_text(${toJsonLiteral(sections)}) loop
    begin
      execute section.value;
    exception when others then
      if sqlstate ~ '${transientCodes}' then raise; end if;
      refusals := refusals || jsonb_build_object(section.key, sqlerrm);
    end;
  end loop;
  perform set_config('paws_top.refusals', refusals::text, true);
end $check$; select current_setting('paws_top.refusals')::json as refusals`);
  return Object.fromEntries(
    Object.entries(recordOrEmpty(row?.refusals)).map(([label, message]) => [label, stringOrEmpty(message)]),
  );
}

/** Returns a value as an SQL expression of type json. Hexadecimal needs no quoting, whatever the value or the settings. */
export function toJsonLiteral(value: unknown): string {
  const hex = Buffer.from(JSON.stringify(value)).toString('hex');
  return `convert_from(decode('${hex}', 'hex'), 'UTF8')::json`;
}

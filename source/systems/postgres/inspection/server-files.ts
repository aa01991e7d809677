/** Looks at a server's files through SQL, for a server that has no container. */
import { StackError } from '../../../base/errors.ts';
import type { MemberAccess } from '../../../model/access.ts';
import type { MemberFiles } from '../../contract/diagnosis/prerequisites.ts';
import { toJsonLiteral } from '../probes/sections.ts';
import { readPostgresRows } from '../reader.ts';

/** Evaluates SQL that uses the variable `path`. Returns its text, or null if it fails. An error that PL/pgSQL traps is not logged. */
async function evaluate(access: MemberAccess, path: string, expression: string): Promise<string | null> {
  const [row] = await readPostgresRows<{ result: string | null }>(
    access,
    `do $file$
declare
  path text := ${toJsonLiteral(path)} #>> '{}';
begin
  perform set_config('paws_top.file', coalesce((${expression})::text, ''), true);
exception when others then
  perform set_config('paws_top.file', '', true);
end $file$; select nullif(current_setting('paws_top.file'), '') as result`,
  );
  return row?.result ?? null;
}

/** Selects only the certificates in a file, because it may also hold a private key, which must not leave the server. */
const certificatesSql = `select string_agg(block[1], '') from regexp_matches(pg_read_file(path, 0, 1048576),
  '-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----', 'g') as block`;

export function openServerFiles(access: MemberAccess): MemberFiles {
  // One connection at a time, because few slots may be left.
  let previous: Promise<unknown> = Promise.resolve();
  function enqueue(path: string, expression: string): Promise<string | null> {
    const run = () => evaluate(access, path, expression);
    const result = previous.then(run, run);
    previous = result;
    return result;
  }

  return {
    async readCertificates(path) {
      const text = await enqueue(path, certificatesSql);
      if (text === null) throw new StackError('rejected', 'PostgreSQL cannot read a certificate from that file');
      return text;
    },
    // SQL shows neither a file's mode nor the server's PATH, so only check that absolute paths exist.
    checkPrograms: (programs) =>
      Promise.all(
        programs.map(async ({ path }) => {
          if (!path.startsWith('/')) return 'unknown';
          const isMissing = await enqueue(path, 'select size is null from pg_stat_file(path, true)');
          if (isMissing === null) return 'unknown';
          return isMissing === 'true' ? 'does not exist' : null;
        }),
      ),
  };
}

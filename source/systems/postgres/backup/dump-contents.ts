/** What a restore must know about the objects of one database before it loads them. */
import { identifier, parseOwner, replaceRoles } from './dump-statements.ts';

export type DatabaseContents = {
  /** The schemas to put into search_path during the load, as SQL text. Empty if there are no functions or extensions. */
  readonly searchSchemas: readonly string[];
  /** The first lines of the definitions that may run a function while they are loaded. */
  readonly callers: ReadonlySet<string>;
  /** The functions in indexes and exclusion constraints, as `schema.name` without quotes. */
  readonly indexFunctions: readonly string[];
  /** The schema of each extension, as SQL text. */
  readonly extensions: ReadonlyMap<string, string>;
  readonly owners: readonly string[];
  /** The owners, and the roles in privileges and policies. */
  readonly roles: readonly string[];
  readonly tables: number;
  readonly hasRows: boolean;
};

/** Captures the name and schema in `CREATE EXTENSION IF NOT EXISTS citext WITH SCHEMA public;`. */
export const extensionPattern = new RegExp(
  `^CREATE EXTENSION IF NOT EXISTS "?([\\w-]+)"? WITH SCHEMA (${identifier});`,
);
const functionPattern = new RegExp(String.raw`^CREATE FUNCTION (${identifier})\.(${identifier})\(`);
/** Matches the start of an expression that PostgreSQL plans when it is defined. A CASE in it spans several lines. */
const plannedExpression = /^CREATE (UNIQUE )?INDEX |^PARTITION BY | GENERATED ALWAYS AS \(| ADD CONSTRAINT /;
/** Matches the name in a qualified function call, such as `public.slug` in `(public.slug(title))`. */
const functionCall = /(?<=[ ([])(?:\w+|(?:"[^"\n]*")+)\.(?:\w+|(?:"[^"\n]*")+)(?=\()/g;
/** Matches the first line of CREATE INDEX, or of an ALTER TABLE whose next line may add a constraint with an index. */
export const indexStatement = /^CREATE (UNIQUE )?INDEX |^ALTER TABLE .*[^;]$/;
/** Matches statements that make PostgreSQL plan the expressions of a table's indexes and partition key. */
const validation = /^ALTER .* ATTACH PARTITION |^ +ADD CONSTRAINT .* FOREIGN KEY /;

/** Builds the `DatabaseContents` of one database from its lines of SQL. */
export class ContentsCollector {
  readonly #schemasByFunction = new Map<string, Set<string>>();
  readonly #extensions = new Map<string, string>();
  readonly #owners = new Set<string>();
  readonly #roles = new Set<string>();
  readonly #callers = new Set<string>();
  readonly #indexFunctions = new Set<string>();
  /** The first line of the current CREATE or ALTER statement. */
  #statementStart = '';
  /** A `plannedExpression` has begun on an earlier line, and has not ended yet. */
  #isInPlannedExpression = false;
  #tables = 0;
  #hasRows = false;

  add(text: string): void {
    if (/^(COPY|INSERT INTO) /.test(text)) {
      this.#hasRows = true;
      return;
    }
    if (/^CREATE (UNLOGGED )?TABLE /.test(text)) this.#tables += 1;
    this.#trackCallers(text);

    const [, extension, extensionSchema] = extensionPattern.exec(text) ?? [];
    if (extension && extensionSchema) this.#extensions.set(extension, extensionSchema);
    const [, schema, name] = functionPattern.exec(text) ?? [];
    if (schema && name) this.#schemasByFunction.set(name, new Set(this.#schemasByFunction.get(name)).add(schema));

    const owner = parseOwner(text);
    if (owner !== null) this.#owners.add(owner);
    // This only visits the roles: the callback returns undefined, so none is replaced.
    replaceRoles(text, (role) => void this.#roles.add(role));
  }

  /** Notes the statements that may run a function, for which `restore-search-path.ts` must widen the search path. */
  #trackCallers(text: string): void {
    if (/^(CREATE|ALTER) /.test(text)) this.#statementStart = text;
    const isPlanned = this.#isInPlannedExpression || plannedExpression.test(text);
    const calls = isPlanned ? text.match(functionCall) : null;
    if (calls !== null || validation.test(text)) this.#callers.add(this.#statementStart);
    if (calls !== null && indexStatement.test(this.#statementStart)) {
      for (const name of calls) this.#indexFunctions.add(name.replaceAll('"', ''));
    }
    const endsColumnOrStatement = /(STORED.*,|;)$/.test(text);
    this.#isInPlannedExpression = isPlanned && !endsColumnOrStatement;
  }

  result(): DatabaseContents {
    // Omit schemas that share a function name, as tenants' schemas do, or a lookup could find the wrong function.
    const groups = [...this.#schemasByFunction.values()].map((schemas) => [...schemas]);
    const ambiguous = new Set(groups.filter((schemas) => schemas.length > 1).flat());
    const unambiguous = groups.flat().filter((schema) => !ambiguous.has(schema));
    const hasFunctions = groups.length > 0 || this.#extensions.size > 0;
    return {
      searchSchemas: hasFunctions ? [...new Set(['public', ...this.#extensions.values(), ...unambiguous])] : [],
      callers: this.#callers,
      indexFunctions: [...this.#indexFunctions],
      extensions: this.#extensions,
      owners: [...this.#owners],
      roles: [...this.#roles],
      tables: this.#tables,
      hasRows: this.#hasRows,
    };
  }
}

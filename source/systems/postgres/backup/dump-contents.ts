/** What a restore must know about the objects of one database before it loads them. */
import { identifier, parseOwner, replaceRoles } from './dump-statements.ts';

export type DatabaseContents = {
  /** The schemas in which an unqualified name can be looked up, as SQL text. */
  readonly searchSchemas: readonly string[];
  /** The schema of each extension, as SQL text. */
  readonly extensions: ReadonlyMap<string, string>;
  readonly owners: readonly string[];
  /** The owners, and the roles in privileges and policies. */
  readonly roles: readonly string[];
  readonly tables: number;
  readonly hasRows: boolean;
};

export const extensionPattern = new RegExp(
  `^CREATE EXTENSION IF NOT EXISTS "?([\\w-]+)"? WITH SCHEMA (${identifier});`,
);
const functionPattern = new RegExp(String.raw`^CREATE FUNCTION (${identifier})\.(${identifier})\(`);

export class ContentsCollector {
  readonly #schemasByFunction = new Map<string, Set<string>>();
  readonly #extensions = new Map<string, string>();
  readonly #owners = new Set<string>();
  readonly #roles = new Set<string>();
  #tables = 0;
  #hasRows = false;

  add(text: string): void {
    if (/^(COPY|INSERT INTO) /.test(text)) {
      this.#hasRows = true;
      return;
    }
    if (/^CREATE (UNLOGGED )?TABLE /.test(text)) this.#tables += 1;

    const [, extension, extensionSchema] = extensionPattern.exec(text) ?? [];
    if (extension && extensionSchema) this.#extensions.set(extension, extensionSchema);
    const [, schema, name] = functionPattern.exec(text) ?? [];
    if (schema && name) this.#schemasByFunction.set(name, new Set(this.#schemasByFunction.get(name)).add(schema));

    const owner = parseOwner(text);
    if (owner !== null) this.#owners.add(owner);
    replaceRoles(text, (role) => void this.#roles.add(role));
  }

  result(): DatabaseContents {
    // Among schemas that have functions of the same name, as tenants do, a search could find the wrong one.
    const groups = [...this.#schemasByFunction.values()].map((schemas) => [...schemas]);
    const ambiguous = new Set(groups.filter((schemas) => schemas.length > 1).flat());
    const unambiguous = groups.flat().filter((schema) => !ambiguous.has(schema));
    return {
      searchSchemas: [...new Set(['public', ...this.#extensions.values(), ...unambiguous])],
      extensions: this.#extensions,
      owners: [...this.#owners],
      roles: [...this.#roles],
      tables: this.#tables,
      hasRows: this.#hasRows,
    };
  }
}

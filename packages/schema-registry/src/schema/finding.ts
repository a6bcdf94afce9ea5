// One incompatibility between a reader schema and a writer schema.
export interface Finding {
  /** The error code of the broken rule. The codes are those of Confluent's registry, because programs match on them. */
  readonly rule: string
  /** A JSON pointer into the schema. */
  readonly path: string
  /** A description. `reader` and `writer` are the labels of the two schemas: 'new' and 'old', in either order. */
  readonly describe: (reader: string, writer: string) => string
}

/** The most findings for one pair of schemas. */
export const FINDINGS_MAX = 100

/** The most names that a description lists. */
const LISTED_MAX = 20

export function listText<T>(items: readonly T[], nameOf: (item: T) => string = String): string {
  const listed = items.slice(0, LISTED_MAX).map(nameOf).join(', ')
  return items.length > LISTED_MAX ? `${listed} and ${items.length - LISTED_MAX} more` : listed
}

export function findingText({ rule, path, describe }: Finding, reader: string, writer: string): string {
  return `{errorType:"${rule}", path:"${path}", description:"${describe(reader, writer)}"}`
}

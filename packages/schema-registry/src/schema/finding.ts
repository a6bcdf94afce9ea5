// One reason why a schema cannot read what another one wrote.
export interface Finding {
  /** The broken rule, by the name that Confluent's registry gives it. */
  readonly rule: string
  /** Where in the schema, as a pointer. */
  readonly path: string
  /** A sentence; `reader` and `writer` are what the two schemas are called: 'new' and 'old', or the other way round. */
  readonly describe: (reader: string, writer: string) => string
}

/** Of one pair of schemas. Types that are used many times would multiply their findings. */
export const FINDINGS_MAX = 100

export function findingText({ rule, path, describe }: Finding, reader: string, writer: string): string {
  return `{errorType:"${rule}", path:"${path}", description:"${describe(reader, writer)}"}`
}

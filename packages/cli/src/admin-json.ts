// Reads a route of the admin API with the field names that the CLI's JSON uses.
import { getJson } from './admin-http.ts'
import type { AdminRequest } from './group/admin-groups.ts'

/** Throws UnreachableError. */
export async function getInCamelCase<Body>({ address, timeoutMs }: AdminRequest, path: string): Promise<Body> {
  return inCamelCase(await getJson(address, path, timeoutMs)) as Body
}

/** The CLI's JSON has the fields of the admin API, in the CLI's spelling. */
function inCamelCase(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(inCamelCase)
  if (typeof value !== 'object' || value === null) return value
  const camel = (key: string): string => key.replace(/_([a-z])/g, (_, letter: string) => letter.toUpperCase())
  return Object.fromEntries(Object.entries(value).map(([key, field]) => [camel(key), inCamelCase(field)]))
}

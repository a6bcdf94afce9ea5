// Handles registry requests in a cluster whose mirrors import the schemas of another registry.
import type { RegistryRequest, RegistryResponse } from '@streambus/schema-registry'
import { isActive, type MirrorTable } from '../../metadata/mirror-table.ts'
import { registryError } from './schema-api.ts'

const LOOKUP_BY_ID = /^\/schemas\/(ids|guids)\//

/** Imports the current schemas of a mirror's source. Resolves with whether all of them are here. */
export type RefreshSchemas = (mirror: string) => Promise<boolean>

export async function handleWithMirrors(
  request: RegistryRequest,
  handle: (request: RegistryRequest) => Promise<RegistryResponse>,
  mirrors: MirrorTable | undefined,
  refresh: RefreshSchemas
): Promise<RegistryResponse> {
  // A promoted mirror counts too: after a forced promotion, its source may have ids that were never imported.
  const links = [...(mirrors?.links.values() ?? [])].filter(link => link.schemaRegistry !== 'none')
  const response = await handle(links.length === 0 ? request : { ...request, hashesIds: true })
  // A record can be copied before its schema, and deserializers treat 404 as final. A standby's cuts wait for schemas.
  const copying = links.filter(link => isActive(link) && !link.isStandby)
  if (copying.length === 0 || response.status !== 404 || !LOOKUP_BY_ID.test(response.route)) return response
  const isComplete = (await Promise.all(copying.map(({ name }) => refresh(name)))).every(Boolean)
  const retried = await handle(request)
  if (isComplete || retried.status !== 404) return retried
  return registryError(503, 'a mirror may not have copied this schema yet: try again, or see `streambus mirror status`')
}

// Handles registry requests in a cluster whose mirrors import the schemas of another registry.
import type { RegistryRequest, RegistryResponse } from '@streambus/schema-registry'
import type { MetadataImage } from '../../metadata/image.ts'
import { registryError } from './schema-api.ts'

const LOOKUP_BY_ID = /^\/schemas\/(ids|guids)\//

/** Imports the current schemas of a mirror's source. Resolves with whether all of them are here. */
export type RefreshSchemas = (mirror: string) => Promise<boolean>

export async function handleWithMirrors(
  request: RegistryRequest,
  handle: (request: RegistryRequest) => Promise<RegistryResponse>,
  image: MetadataImage | undefined,
  refresh: RefreshSchemas
): Promise<RegistryResponse> {
  // A promoted mirror counts too: after a forced promotion, its source may have ids that were never imported.
  const links = [...(image?.mirrors.links.values() ?? [])].filter(link => link.schemaRegistry !== 'none')
  // A rejoin deletes a standby's mirror, but the old primary keeps the ids that it assigned after the last import.
  const hashesIds = request.method === 'POST' && (links.length > 0 || image?.mirrors.wasStandby === true)
  const response = await handle(hashesIds ? { ...request, hashesIds } : request)
  // A record can be copied before its schema, and deserializers treat 404 as final. A standby's cuts wait for schemas.
  const copying = links.filter(link => !link.isPromoted && !link.isStandby)
  if (copying.length === 0 || response.status !== 404 || !LOOKUP_BY_ID.test(response.route)) return response
  const isComplete = (await Promise.all(copying.map(({ name }) => refresh(name)))).every(Boolean)
  const retried = await handle(request)
  if (isComplete || retried.status !== 404) return retried
  return registryError(503, 'a mirror may not have copied this schema yet: try again, or see `streambus mirror status`')
}

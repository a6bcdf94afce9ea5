// Handles registry requests in a cluster whose mirrors import the schemas of another registry.
import type { RegistryRequest, RegistryResponse } from '@streambus/schema-registry'
import type { MetadataImage, TopicImage } from '../../metadata/image.ts'
import { isReadOnly } from '../../metadata/mirror-table.ts'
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
  const hashesIds =
    request.method === 'POST' &&
    (links.length > 0 || image?.mirrors.wasStandby === true || topicsOfDeletedMirrors(image).length > 0)
  const response = await handle(hashesIds ? { ...request, hashesIds } : request)
  if (response.status !== 404 || !LOOKUP_BY_ID.test(response.route)) return response
  // A record can be copied before its schema, and deserializers treat 404 as final. A standby's cuts wait for schemas.
  const copying = links.filter(link => !link.isPromoted && !link.isStandby)
  const orphan = topicsOfDeletedMirrors(image).find(topic => isReadOnly(topic) && topic.cut === undefined)
  if (copying.length === 0 && orphan === undefined) return response
  const isComplete = (await Promise.all(copying.map(({ name }) => refresh(name)))).every(Boolean)
  const retried = await handle(request)
  if (retried.status !== 404) return retried
  if (orphan !== undefined)
    return registryError(503, 'a deleted mirror may not have copied this schema: see `streambus cluster status`')
  if (isComplete) return retried
  return registryError(503, 'a mirror may not have copied this schema yet: try again, or see `streambus mirror status`')
}

/** The topics whose records may have schema ids that a mirror had not imported when it was deleted. */
function topicsOfDeletedMirrors(image: MetadataImage | undefined): TopicImage[] {
  if (image === undefined) return []
  const { links, deletedLinks } = image.mirrors
  return [...image.topics()].filter(topic => {
    if (topic.mirror === undefined || links.has(topic.mirror.link)) return false
    const deleted = deletedLinks.get(topic.mirror.link)
    return deleted === undefined ? isReadOnly(topic) : deleted.schemaRegistry !== 'none'
  })
}

// Lists the mirrors and their resources from the metadata, so that `apply` and `export` do not load the mirror's code.
import { CLUSTER_NAME } from '@streambus/admin/acl'
import { type DescribeMirrorsRequest, type DescribeMirrorsResponse, describeMirrorsApi } from '@streambus/protocol'
import { followsSource } from '../config/mirrored-settings.ts'
import { patternOfSetting } from '../config/name-pattern.ts'
import { TOPIC_SETTINGS } from '../config/topic-schema.ts'
import type { MetadataImage } from '../metadata/image.ts'
import { standardError } from './errors.ts'
import { type Handler, handler } from './handler.ts'

type DescribeHandler = Handler<DescribeMirrorsRequest, DescribeMirrorsResponse>

/** An empty inventory needs no ACL, so that a user who only has ACLs on topics can prune a cluster without mirrors. */
export function withInventory(image: MetadataImage, status: DescribeHandler): DescribeHandler {
  return handler(describeMirrorsApi, (request, context) => {
    if (!request.isInventory) return status.handle(request, context)
    const inventory = inventoryOf(image)
    const isEmpty = inventory.mirrors.length + inventory.topics.length === 0
    return isEmpty || context.access.isAllowed('DESCRIBE', 'CLUSTER', CLUSTER_NAME)
      ? { errorCode: 0, errorMessage: null, mirrors: [], inventory }
      : { ...standardError('CLUSTER_AUTHORIZATION_FAILED'), mirrors: [], inventory: null }
  })
}

function inventoryOf(image: MetadataImage): NonNullable<DescribeMirrorsResponse['inventory']> {
  const { links, movedGroups } = image.mirrors
  const mirrors = Array.from(links.values(), link => {
    const { name, isPromoted, replicationFactor, bytesPerSecond, aclDigests = [], quotaDigests = [] } = link
    const pattern = patternOfSetting(link.groups)
    const groups = [...image.configuredGroups()].filter(id => pattern.matches(id) && !movedGroups.get(name)?.has(id))
    const definition = { ...link, replicationFactor: replicationFactor ?? -1, bytesPerSecond: bytesPerSecond ?? -1 }
    return { name, isPromoted, definition, aclDigests, quotaDigests, groups }
  })
  const topics = [...image.topics()].flatMap(({ name, mirror }) => {
    if (mirror === undefined) return []
    const { link, state, sourceTopicId, promotion } = mirror
    const { endOffsets = [], isForced = false } = promotion ?? {}
    return { name, mirror: link, state, sourceTopicId, endOffsets, isForced }
  })
  return { mirrors, topics, followedSettings: Object.keys(TOPIC_SETTINGS).filter(followsSource) }
}

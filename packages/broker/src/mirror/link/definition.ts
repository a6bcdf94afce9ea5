// Validates the definition of a mirror, and builds the records that store it.
import type { AlterMirrorRequest } from '@streambus/protocol'
import { formatAddress, parseBootstrap } from '@streambus/wire-client'
import { patternOfSetting } from '../../config/name-pattern.ts'
import { type ApiError, apiError } from '../../controller/command-queue.ts'
import type { MetadataImage } from '../../metadata/image.ts'
import { isReadOnly, linkRemoval } from '../../metadata/mirror-table.ts'
import type { MetadataRecord } from '../../metadata/records.ts'
import type { MirrorLink } from '../../rpc/mirror/link-shapes.ts'
import { command } from '../blockers.ts'
import { topicsOf } from '../context.ts'
import { errorText } from './copy-result.ts'

/** The name of a mirror or of a credentials file. It cannot be a path. */
const PLAIN_NAME = /^\w[\w.-]{0,99}$/
const NAME_RULE = 'up to 100 letters, digits, ".", "_" and "-", and does not begin with "." or "-"'

export type Definition = Omit<AlterMirrorRequest, 'changedFields'> & Partial<AlterMirrorRequest>

/** The requested mirror, whose `sourceClusterId` is still empty. */
export function parseDefinition(request: Definition, image: MetadataImage): MirrorLink | ApiError {
  const problem = definitionProblem(request, image)
  if (problem !== null) return apiError('INVALID_REQUEST', problem)
  const { name, credentials, topics, excludedTopics, groups, schemaRegistry, copiesAcls, copiesQuotas } = request
  return {
    name,
    bootstrap: parseBootstrap(request.bootstrap.join()).map(formatAddress),
    sourceClusterId: '',
    credentials,
    topics,
    excludedTopics,
    groups,
    schemaRegistry,
    replicationFactor: request.replicationFactor === -1 ? null : request.replicationFactor,
    bytesPerSecond: request.bytesPerSecond === -1 ? null : request.bytesPerSecond,
    copiesAcls,
    copiesQuotas,
    isStandby: request.isStandby,
    isPaused: false,
    isPromoted: false
  }
}

function definitionProblem(request: Definition, { brokers }: MetadataImage): string | null {
  const { name, credentials, replicationFactor, bytesPerSecond, schemaRegistry } = request
  if (!PLAIN_NAME.test(name)) return `the name of a mirror has ${NAME_RULE}`
  const unknownField = request.changedFields?.find(field => !Object.hasOwn(request, field))
  if (unknownField !== undefined) return `a mirror has no field ${unknownField}`
  if (credentials !== null && !PLAIN_NAME.test(credentials))
    return `the credentials are the name of a file in mirror.credentials.dir, not a path: it has ${NAME_RULE}`
  if (replicationFactor !== -1 && (replicationFactor < 1 || replicationFactor > brokers.size))
    return `replication factor ${replicationFactor} is outside 1…${brokers.size}, the number of brokers`
  if (bytesPerSecond !== -1 && bytesPerSecond < 1) return 'the throttle must be at least 1 byte per second'
  if (request.topics === '') return 'the topic pattern is empty; .* selects all topics'
  if ([...request.bootstrap, schemaRegistry].some(address => address?.includes('@')))
    return 'an address must not contain a login: put the login into the credentials file'
  if (
    schemaRegistry !== null &&
    schemaRegistry !== 'none' &&
    !(/^https?:\/\/[^\s?#]+$/.test(schemaRegistry) && URL.canParse(schemaRegistry))
  )
    return "the source's schema registry must be an http:// or https:// URL without a query, or none"
  const parsers = {
    "the source's address": () => parseBootstrap(request.bootstrap.join()),
    'the topic pattern': () => patternOfSetting(request.topics),
    'the pattern of excluded topics': () => patternOfSetting(request.excludedTopics ?? ''),
    'the group pattern': () => patternOfSetting(request.groups)
  }
  for (const [field, parse] of Object.entries(parsers)) {
    try {
      parse()
    } catch (error) {
      return `${field} is invalid: ${errorText(error)}`
    }
  }
  return null
}

export function unknownMirror(name: string): ApiError {
  return apiError('RESOURCE_NOT_FOUND', `mirror ${name} does not exist; ${command('mirror status')} lists the mirrors`)
}

/** The records that create a mirror, or that replace its definition and keep its state. */
export function definitionRecords(
  image: MetadataImage,
  link: MirrorLink,
  { isNew, changedFields }: Definition
): MetadataRecord[] | ApiError {
  const { name } = link
  const current = image.mirrors.links.get(name)
  if (current === undefined) return isNew ? creationRecords(image, link) : unknownMirror(name)
  // A client repeats the creation if a controller failover or a timeout has hidden its success.
  if (isNew && JSON.stringify({ ...current, ...link }) === JSON.stringify(current)) return []
  if (isNew)
    return apiError(
      'DUPLICATE_RESOURCE',
      `mirror ${name} exists: change it with ${command(`mirror alter ${name} OPTIONS`)}`
    )
  if (link.isStandby !== current.isStandby)
    return apiError(
      'INVALID_REQUEST',
      'whether a mirror is a standby cannot be changed: delete the mirror and its topics, and create it again'
    )
  if (link.sourceClusterId !== current.sourceClusterId) {
    const clusters = `cluster ${link.sourceClusterId}, but mirror ${name} copies cluster ${current.sourceClusterId}`
    return apiError(
      'INCONSISTENT_CLUSTER_ID',
      `${link.bootstrap.join()} is ${clusters}: correct --from, or create another mirror`
    )
  }
  const { isPaused, isPromoted } = current
  const changes = Object.entries(link).filter(([field]) => changedFields?.includes(field) ?? true)
  const changed = { ...current, ...Object.fromEntries(changes), isPaused, isPromoted }
  if (isPromoted && changed.topics !== current.topics)
    return apiError('INVALID_REQUEST', `mirror ${name} has been promoted: create another mirror for more topics`)
  return [{ type: 'mirror-link', name, link: changed }]
}

/** The deleted mirrors of the same source that a new mirror replaces: they have its name, or no topics any more. */
function predecessorsOf(image: MetadataImage, link: MirrorLink): MirrorLink[] {
  return [...image.mirrors.deletedLinks.values()].filter(
    ({ name, sourceClusterId }) =>
      sourceClusterId === link.sourceClusterId && (name === link.name || topicsOf(image, name).length === 0)
  )
}

/** A new mirror takes over the ACLs and quotas that its predecessors have copied, so that revocations still arrive. */
export function withInheritedCopies(image: MetadataImage, link: MirrorLink): MirrorLink {
  const predecessors = predecessorsOf(image, link)
  if (predecessors.length === 0) return link
  return {
    ...link,
    aclDigests: predecessors.flatMap(({ aclDigests = [] }) => aclDigests),
    quotaDigests: predecessors.flatMap(({ quotaDigests = [] }) => quotaDigests)
  }
}

/**
 * The records that create a mirror. A removal record comes first, which clears the moved groups of an earlier mirror
 * with this name. It is omitted if the new mirror continues that mirror's topics.
 */
function creationRecords(image: MetadataImage, link: MirrorLink): MetadataRecord[] | ApiError {
  const creation = { type: 'mirror-link', name: link.name, link: withInheritedCopies(image, link) } as const
  const topics = topicsOf(image, link.name).filter(isReadOnly)
  // Readers stop at a topic's cut, and only a standby advances it. So a mirror that continues the topics of a deleted
  // one must be a standby exactly if that one was.
  const other = topics.find(({ mirror, cut }) => mirror.state === 'mirroring' && (cut !== undefined) !== link.isStandby)
  if (other !== undefined) {
    const remedy = `${link.isStandby ? 'omit' : 'add'} --standby, or delete its topics`
    return apiError('INVALID_REQUEST', `topic ${other.name} belongs to a deleted mirror of this name: ${remedy}`)
  }
  const replaced = predecessorsOf(image, link).flatMap(({ name }) => (name === link.name ? [] : linkRemoval(name)))
  return [...replaced, ...(topics.length > 0 ? [] : [linkRemoval(link.name)]), creation]
}

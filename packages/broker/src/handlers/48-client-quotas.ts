// Handles DescribeClientQuotas and AlterClientQuotas v0–1 (KIP-546): shows and changes the quotas of users and client
// ids.

import { CLUSTER_NAME } from '@streambus/admin/acl'
import {
  alterClientQuotasApi,
  type DescribeClientQuotasRequest,
  describeClientQuotasApi,
  Errors
} from '@streambus/protocol'
import type { ApiError } from '../controller/controller.ts'
import { alterQuotas, type EntityPart } from '../controller/quota-commands.ts'
import type { QuotaEntity } from '../security/quota/quota-table.ts'
import { CLUSTER_DENIED, invalidRequestError, NO_ERROR, resultFields } from './errors.ts'
import { type HandlerOf, handler } from './handler.ts'
import type { Services } from './services.ts'

const MATCH_EXACT = 0
const MATCH_DEFAULT = 1
const MATCH_ANY = 2
const ENTITY_TYPES = ['user', 'client-id']

type Component = DescribeClientQuotasRequest['components'][number]

export function describeClientQuotasHandler({ image }: Services<'image'>): HandlerOf<typeof describeClientQuotasApi> {
  return handler(describeClientQuotasApi, ({ components, strict }, { access }) => {
    if (!access.isAllowed('DESCRIBE_CONFIGS', 'CLUSTER', CLUSTER_NAME)) return { ...CLUSTER_DENIED, entries: null }
    const problem = validateFilter(components)
    if (problem !== null) return { ...problem, entries: null }
    const entries = Array.from(image.quotas.all(), ({ entity, values }) => ({
      entity: inKafkaOrder(partsOf(entity)),
      values: Array.from(values, ([key, value]) => ({ key, value }))
    }))
    return { ...NO_ERROR, entries: entries.filter(({ entity }) => matches(entity, components, strict)) }
  })
}

export function alterClientQuotasHandler(services: Services<'controller'>): HandlerOf<typeof alterClientQuotasApi> {
  const { controller } = services
  return handler(alterClientQuotasApi, async ({ entries, validateOnly }, { access }) => {
    const isAllowed = access.isAllowed('ALTER_CONFIGS', 'CLUSTER', CLUSTER_NAME)
    const outcomes = isAllowed
      ? await alterQuotas(controller, entries, validateOnly)
      : entries.map(() => CLUSTER_DENIED)
    return {
      entries: outcomes.map((outcome, i) => ({
        ...resultFields(outcome),
        entity: inKafkaOrder(entries[i]?.entity ?? [])
      }))
    }
  })
}

/** Kafka lists `client-id` before `user`. The protocol does not promise that, but some clients expose the order. */
function inKafkaOrder(entity: readonly EntityPart[]): EntityPart[] {
  return entity.toSorted((a, b) => Number(a.entityType === 'user') - Number(b.entityType === 'user'))
}

function partsOf({ user, clientId }: QuotaEntity): EntityPart[] {
  const parts: EntityPart[] = []
  if (user !== undefined) parts.push({ entityType: 'user', entityName: user })
  if (clientId !== undefined) parts.push({ entityType: 'client-id', entityName: clientId })
  return parts
}

function validateFilter(components: readonly Component[]): ApiError | null {
  const seenTypes = new Set<string>()
  for (const { entityType, matchType, match } of components) {
    if (seenTypes.has(entityType)) return invalidRequestError(`entity type ${entityType} appears twice in the filter`)
    seenTypes.add(entityType)
    // Kafka also has IP quotas. A filter for them is valid here, and matches nothing.
    if (!ENTITY_TYPES.includes(entityType) && entityType !== 'ip') {
      return { errorCode: Errors.UNSUPPORTED_VERSION.code, errorMessage: `unsupported entity type ${entityType}` }
    }
    if (matchType === MATCH_EXACT && match === null)
      return invalidRequestError('an exact match requires an entity name')
    if (matchType !== MATCH_EXACT && match !== null)
      return invalidRequestError('only an exact match may have an entity name')
    if (![MATCH_EXACT, MATCH_DEFAULT, MATCH_ANY].includes(matchType))
      return invalidRequestError(`unknown match type ${matchType}`)
  }
  return null
}

/** With `isStrict`, the entity must have only the types that the filter names. */
function matches(entity: readonly EntityPart[], components: readonly Component[], isStrict: boolean): boolean {
  if (isStrict && entity.length !== components.length) return false
  return components.every(({ entityType, matchType, match }) => {
    const part = entity.find(each => each.entityType === entityType)
    if (part === undefined) return false
    if (matchType === MATCH_EXACT) return part.entityName === match
    return matchType === MATCH_DEFAULT ? part.entityName === null : true
  })
}

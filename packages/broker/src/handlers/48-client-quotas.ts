// Handles DescribeClientQuotas and AlterClientQuotas v0–1 (KIP-546): shows and changes the quotas of users and client
// ids.
import {
  type AlterClientQuotasRequest,
  type AlterClientQuotasResponse,
  alterClientQuotasApi,
  type DescribeClientQuotasRequest,
  type DescribeClientQuotasResponse,
  describeClientQuotasApi,
  Errors
} from '@streambus/protocol'
import type { Commands, Refusal } from '../controller/controller.ts'
import { alterQuotas, type EntityPart } from '../controller/quota-commands.ts'
import type { MetadataImage } from '../metadata/image.ts'
import { CLUSTER_NAME } from '../security/acl/terms.ts'
import type { QuotaEntity } from '../security/quota/quota-table.ts'
import type { Handler } from './handler.ts'

const NOT_ALLOWED: Refusal = {
  errorCode: Errors.CLUSTER_AUTHORIZATION_FAILED.code,
  errorMessage: 'Cluster authorization failed.'
}
const EXACT = 0
const DEFAULT = 1
const ANY = 2
const TYPES = ['user', 'client-id']

type Component = DescribeClientQuotasRequest['components'][number]

export function describeClientQuotasHandler({
  image
}: {
  readonly image: Pick<MetadataImage, 'quotas'>
}): Handler<DescribeClientQuotasRequest, DescribeClientQuotasResponse> {
  return {
    api: describeClientQuotasApi,
    handle({ components, strict }, { access }) {
      if (!access.isAllowed('DESCRIBE_CONFIGS', 'CLUSTER', CLUSTER_NAME)) return { ...NOT_ALLOWED, entries: null }
      const problem = problemOf(components)
      if (problem !== null) return { ...problem, entries: null }
      const entries = Array.from(image.quotas.all(), ({ entity, values }) => ({
        entity: inKafkaOrder(partsOf(entity)),
        values: Array.from(values, ([key, value]) => ({ key, value }))
      }))
      return {
        errorCode: Errors.NONE.code,
        errorMessage: null,
        entries: entries.filter(({ entity }) => matches(entity, components, strict))
      }
    }
  }
}

export function alterClientQuotasHandler({
  controller
}: {
  readonly controller: Commands
}): Handler<AlterClientQuotasRequest, AlterClientQuotasResponse> {
  return {
    api: alterClientQuotasApi,
    async handle({ entries, validateOnly }, { access }) {
      const isAllowed = access.isAllowed('ALTER_CONFIGS', 'CLUSTER', CLUSTER_NAME)
      const outcomes = isAllowed ? await alterQuotas(controller, entries, validateOnly) : entries.map(() => NOT_ALLOWED)
      return {
        entries: outcomes.map(({ errorCode, errorMessage }, i) => ({
          errorCode,
          errorMessage: errorCode === Errors.NONE.code ? null : errorMessage,
          entity: inKafkaOrder(entries[i]?.entity ?? [])
        }))
      }
    }
  }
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

function problemOf(components: readonly Component[]): Refusal | null {
  const seen = new Set<string>()
  for (const { entityType, matchType, match } of components) {
    const invalid = (errorMessage: string): Refusal => ({ errorCode: Errors.INVALID_REQUEST.code, errorMessage })
    if (seen.has(entityType)) return invalid(`entity type ${entityType} appears twice in the filter`)
    seen.add(entityType)
    // Kafka also has IP quotas. A filter for them is valid here, and matches nothing.
    if (!TYPES.includes(entityType) && entityType !== 'ip') {
      return { errorCode: Errors.UNSUPPORTED_VERSION.code, errorMessage: `unsupported entity type ${entityType}` }
    }
    if (matchType === EXACT && match === null) return invalid('an exact match requires an entity name')
    if (matchType !== EXACT && match !== null) return invalid('only an exact match may have an entity name')
    if (![EXACT, DEFAULT, ANY].includes(matchType)) return invalid(`unknown match type ${matchType}`)
  }
  return null
}

/** With `isStrict`, the entity must have only the types that the filter names. */
function matches(entity: readonly EntityPart[], components: readonly Component[], isStrict: boolean): boolean {
  if (isStrict && entity.length !== components.length) return false
  return components.every(({ entityType, matchType, match }) => {
    const part = entity.find(each => each.entityType === entityType)
    if (part === undefined) return false
    if (matchType === EXACT) return part.entityName === match
    return matchType === DEFAULT ? part.entityName === null : true
  })
}

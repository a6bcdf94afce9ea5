// Sets and removes quotas, with one controller command per request.

import type { MetadataRecord } from '../metadata/records.ts'
import { QUOTA_KEYS, type QuotaEntity, type QuotaKey } from '../security/quota/quota-table.ts'
import { apiError, NO_ERROR } from './command-queue.ts'
import type { ApiError, Commands } from './controller.ts'

/** One component of a quota entity. A null name is the default entity. */
export interface EntityPart {
  readonly entityType: string
  readonly entityName: string | null
}

export interface QuotaAlteration {
  readonly entity: readonly EntityPart[]
  readonly ops: readonly { readonly key: string; readonly value: number; readonly remove: boolean }[]
}

/** One result per alteration, in order. Each entity's changes are atomic. */
export function alterQuotas(
  controller: Commands,
  alterations: readonly QuotaAlteration[],
  validateOnly: boolean
): Promise<ApiError[]> {
  return controller.execute(
    'alter_quotas',
    () => {
      const records: MetadataRecord[] = []
      const results = alterations.map((alteration): ApiError => {
        const entity = entityOf(alteration.entity)
        if (typeof entity === 'string') return apiError('INVALID_REQUEST', entity)
        const problem = alteration.ops.map(problemOf).find(each => each !== null)
        if (problem !== undefined) return apiError('INVALID_REQUEST', problem)
        for (const { key, value, remove } of alteration.ops) {
          records.push({ type: 'quota', entity, key: key as QuotaKey, limit: remove ? null : value })
        }
        return NO_ERROR
      })
      return { records: validateOnly ? [] : records, respond: () => results }
    },
    rejection => alterations.map(() => rejection)
  )
}

/** Returns an error message if the entity is invalid. */
export function entityOf(parts: readonly EntityPart[]): QuotaEntity | string {
  const entity: { user?: string | null; clientId?: string | null } = {}
  for (const { entityType, entityName } of parts) {
    if (entityName === '') return `the name of the ${entityType} is empty`
    const key = entityType === 'user' ? 'user' : entityType === 'client-id' ? 'clientId' : null
    if (key === null) return `there are no quotas for "${entityType}", only for user and client-id`
    if (key in entity) return `${entityType} appears twice in one entity`
    entity[key] = entityName
  }
  return parts.length === 0 ? 'a quota needs a user, a client-id, or both' : entity
}

function problemOf({ key, value, remove }: QuotaAlteration['ops'][number]): string | null {
  if (!QUOTA_KEYS.some(quotaKey => quotaKey === key))
    return `there is no quota "${key}"; the quotas are ${QUOTA_KEYS.join(', ')}`
  if (remove || (Number.isFinite(value) && value > 0)) return null
  return `quota ${key} must be greater than 0`
}

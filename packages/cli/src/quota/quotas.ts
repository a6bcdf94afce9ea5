// Reads client quotas, and parses and formats their entities.

import { check } from '@streambus/client'
import { describeClientQuotasApi } from '@streambus/protocol'
import type { ClusterClient } from '@streambus/wire-client'
import { printable } from '../output/format.ts'
import { UsageError } from '../usage-error.ts'

export interface EntityOptions {
  readonly user?: string
  readonly eachUser?: boolean
  readonly clientId?: string
  readonly eachClient?: boolean
}

/** A null name is the default entity. */
export interface EntityPart {
  readonly entityType: string
  readonly entityName: string | null
}

export interface Quotas {
  readonly entity: readonly EntityPart[]
  readonly values: readonly { readonly key: string; readonly value: number }[]
}

export async function allQuotas(cluster: ClusterClient): Promise<readonly Quotas[]> {
  const answer = await cluster.sendToAny(describeClientQuotasApi, { components: [], strict: false })
  check('quotas', answer)
  return (answer.entries ?? []).map(entry => ({ ...entry, entity: userFirst(entry.entity) }))
}

/** Brokers list the client id first, but every command prints the user first. */
function userFirst(entity: readonly EntityPart[]): EntityPart[] {
  return entity.toSorted((a, b) => Number(b.entityType === 'user') - Number(a.entityType === 'user'))
}

/** Throws UsageError if the options select no entity. */
export function entityOf({ user, eachUser, clientId, eachClient }: EntityOptions): EntityPart[] {
  const entity: EntityPart[] = []
  if (user !== undefined || eachUser === true) entity.push({ entityType: 'user', entityName: user ?? null })
  if (clientId !== undefined || eachClient === true) {
    entity.push({ entityType: 'client-id', entityName: clientId ?? null })
  }
  if (entity.length === 0) throw new UsageError('specify an entity: --user, --each-user, --client-id or --each-client')
  return entity
}

/** `user alice, each client id` */
export function entityText(entity: readonly EntityPart[]): string {
  return entity
    .map(({ entityType, entityName }) => {
      const type = entityType.replace('-', ' ')
      return entityName === null ? `each ${type}` : `${type} ${printable(entityName)}`
    })
    .join(', ')
}

export function isSame(one: readonly EntityPart[], other: readonly EntityPart[]): boolean {
  const has = ({ entityType, entityName }: EntityPart): boolean =>
    other.some(part => part.entityType === entityType && part.entityName === entityName)
  return one.length === other.length && one.every(has)
}

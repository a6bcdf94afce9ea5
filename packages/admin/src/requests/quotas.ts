// Describes and alters client quotas.
import { check } from '@streambus/client'
import {
  type AlterClientQuotasRequest,
  type AlterClientQuotasResponse,
  alterClientQuotasApi,
  describeClientQuotasApi
} from '@streambus/protocol'
import type { Sender } from './sender.ts'

/** One component of a quota entity, such as its user or client id. A null name means the default entity. */
export interface EntityPart {
  readonly entityType: string
  readonly entityName: string | null
}

export interface Quotas {
  readonly entity: readonly EntityPart[]
  readonly values: readonly { readonly key: string; readonly value: number }[]
}

export async function describeQuotas(sender: Sender): Promise<readonly Quotas[]> {
  const response = await sender.send(describeClientQuotasApi, { components: [], strict: false })
  check('listing quotas', response)
  return (response.entries ?? []).map(entry => ({ ...entry, entity: userFirst(entry.entity) }))
}

/** Brokers list the client id first, but every command prints the user first. */
export function userFirst(entity: readonly EntityPart[]): EntityPart[] {
  return entity.toSorted((a, b) => Number(b.entityType === 'user') - Number(a.entityType === 'user'))
}

export interface QuotaLimits {
  readonly entity: readonly EntityPart[]
  readonly limits: ReadonlyMap<string, number>
}

/** All quotas, indexed by `entityKey`. */
export async function readQuotas(sender: Sender): Promise<Map<string, QuotaLimits>> {
  return new Map(
    (await describeQuotas(sender)).map(({ entity, values }) => {
      return [entityKey(entity), { entity, limits: new Map(values.map(({ key, value }) => [key, value])) }]
    })
  )
}

/** A map key for an entity, which does not depend on the order of the entity's parts. */
export function entityKey(entity: readonly EntityPart[]): string {
  return entity
    .map(({ entityType, entityName }) => JSON.stringify([entityType, entityName]))
    .sort()
    .join()
}

/** The parts of an entity. A null name is the default entity; an undefined name is not part of the entity. */
export function entityParts(user: string | null | undefined, clientId: string | null | undefined): EntityPart[] {
  return [
    ...(user === undefined ? [] : [{ entityType: 'user', entityName: user }]),
    ...(clientId === undefined ? [] : [{ entityType: 'client-id', entityName: clientId }])
  ]
}

/** Returns one result per entity, in any order. */
export async function alterQuotas(
  sender: Sender,
  entries: AlterClientQuotasRequest['entries'],
  validateOnly: boolean
): Promise<AlterClientQuotasResponse['entries']> {
  return (await sender.send(alterClientQuotasApi, { entries, validateOnly })).entries
}

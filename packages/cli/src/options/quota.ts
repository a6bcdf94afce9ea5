// Parses and formats the entity of the `quota` commands.
import { type EntityPart, entityParts } from '@streambus/admin'
import { printable } from '@streambus/admin/format'
import { UsageError } from '../usage-error.ts'

export interface EntityOptions {
  readonly user?: string
  readonly eachUser?: boolean
  readonly clientId?: string
  readonly eachClient?: boolean
}

/** Throws UsageError if the options select no entity. */
export function entityOf({ user, eachUser, clientId, eachClient }: EntityOptions): EntityPart[] {
  const entity = entityParts(user ?? (eachUser ? null : undefined), clientId ?? (eachClient ? null : undefined))
  if (entity.length === 0) throw new UsageError('specify an entity: --user, --each-user, --client-id or --each-client')
  return entity
}

/** Describes a quota entity, such as `user alice, each client id`. */
export function entityText(entity: readonly EntityPart[]): string {
  return entity
    .map(({ entityType, entityName }) => {
      const type = entityType.replace('-', ' ')
      return entityName === null ? `each ${type}` : `${type} ${printable(entityName)}`
    })
    .join(', ')
}

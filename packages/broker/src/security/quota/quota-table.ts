// Stores all quotas, and resolves the one that applies to a client.

/** Kafka's names. */
export const QUOTA_KEYS = [
  'producer_byte_rate',
  'consumer_byte_rate',
  'request_percentage',
  'controller_mutation_rate'
] as const
export type QuotaKey = (typeof QUOTA_KEYS)[number]

/** Whom quotas are for. A null name is the default: everybody who has no quota by name. Absent: it does not matter. */
export interface QuotaEntity {
  readonly user?: string | null
  readonly clientId?: string | null
}

export interface QuotaLimit {
  readonly limit: number
  /** Clients with the same one share the quota. */
  readonly sharedBy: string
}

/** Who may be asked for in which order, as Kafka has it: names before defaults, users before client ids. */
const ORDER = [
  ['name', 'name'],
  ['name', 'default'],
  ['name', 'any'],
  ['default', 'name'],
  ['default', 'default'],
  ['default', 'any'],
  ['any', 'name'],
  ['any', 'default']
] as const

type Match = (typeof ORDER)[number][number]

interface Row {
  readonly entity: QuotaEntity
  readonly values: Map<QuotaKey, number>
}

export class QuotaTable {
  readonly #rows = new Map<string, Row>()
  #version = 0

  get size(): number {
    return this.#rows.size
  }

  /** Another one after every change. */
  get version(): number {
    return this.#version
  }

  *all(): Generator<{ readonly entity: QuotaEntity; readonly values: ReadonlyMap<QuotaKey, number> }, void> {
    yield* this.#rows.values()
  }

  /** Null takes the quota back. */
  set(entity: QuotaEntity, key: QuotaKey, limit: number | null): void {
    this.#version++
    const rowKey = keyOf(entity.user, entity.clientId)
    const row = this.#rows.get(rowKey)
    if (limit !== null) {
      if (row === undefined) this.#rows.set(rowKey, { entity, values: new Map([[key, limit]]) })
      else row.values.set(key, limit)
      return
    }
    row?.values.delete(key)
    if (row?.values.size === 0) this.#rows.delete(rowKey)
  }

  clear(): void {
    this.#rows.clear()
    this.#version++
  }

  /** The quota that holds for a client; null: none. */
  limitOf(user: string, clientId: string, key: QuotaKey): QuotaLimit | null {
    if (this.#rows.size === 0) return null
    for (const [ofUser, ofClient] of ORDER) {
      const row = this.#rows.get(keyOf(nameFor(ofUser, user), nameFor(ofClient, clientId)))
      const limit = row?.values.get(key)
      if (limit === undefined) continue
      const sharedBy = keyOf(ofUser === 'any' ? undefined : user, ofClient === 'any' ? undefined : clientId)
      return { limit, sharedBy }
    }
    return null
  }
}

function nameFor(match: Match, name: string): string | null | undefined {
  if (match === 'name') return name
  return match === 'default' ? null : undefined
}

function keyOf(user: string | null | undefined, clientId: string | null | undefined): string {
  return JSON.stringify([user ?? user === null, clientId ?? clientId === null])
}

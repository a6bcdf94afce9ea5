// All ACLs, indexed by resource.
import { type AclRule, canonicalHost, type ResourceType, ruleKey, WILDCARD } from './rule.ts'

/** A rule, with its host as addresses are compared. */
export interface IndexedRule {
  readonly rule: AclRule
  readonly host: string
}

/** Rules for one type of resource. */
interface Shelf {
  /** By the whole name; `*` is among them. */
  readonly literal: Map<string, IndexedRule[]>
  /** By the beginning of names. */
  readonly prefixed: Map<string, IndexedRule[]>
  /** How many different prefixes have each length. */
  readonly lengths: Map<number, number>
}

const NONE: readonly IndexedRule[] = []

/**
 * Holds each rule once. A look-up costs one access for each length that prefixes have, however many rules there are.
 */
export class RuleSet {
  readonly #rules = new Map<string, IndexedRule>()
  readonly #shelves = new Map<ResourceType, Shelf>()
  #version = 0

  get size(): number {
    return this.#rules.size
  }

  /** Another one after every change. */
  get version(): number {
    return this.#version
  }

  has(rule: AclRule): boolean {
    return this.#rules.has(ruleKey(rule))
  }

  *all(): Generator<AclRule, void> {
    for (const { rule } of this.#rules.values()) yield rule
  }

  add(rule: AclRule): void {
    const key = ruleKey(rule)
    if (this.#rules.has(key)) return
    const indexed = { rule, host: canonicalHost(rule.host) ?? rule.host }
    this.#rules.set(key, indexed)
    this.#version++
    const { literal, prefixed, lengths } = this.#shelfOf(rule.resourceType)
    const places = rule.patternType === 'LITERAL' ? literal : prefixed
    const neighbours = places.get(rule.resourceName)
    if (neighbours !== undefined) return void neighbours.push(indexed)
    places.set(rule.resourceName, [indexed])
    if (places === prefixed) lengths.set(rule.resourceName.length, (lengths.get(rule.resourceName.length) ?? 0) + 1)
  }

  delete(rule: AclRule): void {
    const key = ruleKey(rule)
    const indexed = this.#rules.get(key)
    if (indexed === undefined) return
    this.#rules.delete(key)
    this.#version++
    const { resourceName: name, patternType } = rule
    const { literal, prefixed, lengths } = this.#shelfOf(rule.resourceType)
    const places = patternType === 'LITERAL' ? literal : prefixed
    const left = (places.get(name) ?? []).filter(each => each !== indexed)
    if (left.length > 0) return void places.set(name, left)
    places.delete(name)
    if (places === literal) return
    const count = (lengths.get(name.length) ?? 1) - 1
    if (count === 0) lengths.delete(name.length)
    else lengths.set(name.length, count)
  }

  clear(): void {
    this.#rules.clear()
    this.#shelves.clear()
    this.#version++
  }

  /** Every rule that is about this resource, whoever it is for. */
  *about(type: ResourceType, name: string): Generator<IndexedRule, void> {
    const shelf = this.#shelves.get(type)
    if (shelf === undefined) return
    yield* shelf.literal.get(name) ?? NONE
    if (name !== WILDCARD) yield* shelf.literal.get(WILDCARD) ?? NONE
    for (const length of shelf.lengths.keys()) {
      if (length <= name.length) yield* shelf.prefixed.get(name.slice(0, length)) ?? NONE
    }
  }

  /** Every rule for resources of this type. */
  *ofType(type: ResourceType): Generator<IndexedRule, void> {
    const shelf = this.#shelves.get(type)
    if (shelf === undefined) return
    for (const rules of shelf.literal.values()) yield* rules
    for (const rules of shelf.prefixed.values()) yield* rules
  }

  /** Some rule is about every resource of this type. */
  isAboutAll(type: ResourceType): boolean {
    return this.#shelves.get(type)?.literal.has(WILDCARD) === true
  }

  #shelfOf(type: ResourceType): Shelf {
    const known = this.#shelves.get(type)
    if (known !== undefined) return known
    const shelf = { literal: new Map(), prefixed: new Map(), lengths: new Map() }
    this.#shelves.set(type, shelf)
    return shelf
  }
}

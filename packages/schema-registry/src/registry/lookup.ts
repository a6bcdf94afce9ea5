// Finds a registered schema, even if the request formats it differently or omits inherited metadata and rules.
import { RegistryError } from '../errors.ts'
import { mergeMetadata, mergeRuleSets, sameContract, withoutVersion } from '../log/contract.ts'
import { guidOf, type SchemaReference } from '../log/records.ts'
import { type Json, type JsonObject, writeJson } from '../schema/json-text.ts'
import type { ParsedSchema } from '../schema/parsed-schema.ts'
import type { RegistryState, SchemaVersion } from '../state.ts'
import { contextOf, contextPrefix, DEFAULT_CONTEXT, relativeTo } from '../subject-name.ts'
import type { ParsedSchemas, SchemaRequest, SchemaText } from './parsed-schemas.ts'
import { effectiveConfig } from './settings.ts'

/** A parsed request, with the text that would be stored. */
export interface Candidate {
  readonly parsed: ParsedSchema
  readonly request: SchemaRequest
  readonly isNormalized: boolean
}

export interface LookupOptions {
  readonly isNormalized: boolean
  readonly withDeleted: boolean
}

export class Lookup {
  readonly #schemas: ParsedSchemas
  readonly #state: RegistryState

  constructor(schemas: ParsedSchemas, state: RegistryState) {
    this.#schemas = schemas
    this.#state = state
  }

  /** Parses a request and computes the schema text to store. Throws RegistryError. */
  candidate(request: SchemaRequest, subject: string, isNormalized: boolean): Candidate {
    const parsed = this.#schemas.parse(request, subject, this.#state)
    const shouldNormalize = isNormalized || effectiveConfig(this.#state, subject)['normalize'] === true
    const references = shouldNormalize ? orderedReferences(request.references) : request.references
    const schema = shouldNormalize ? parsed.normalized() : parsed.canonical
    return { parsed, request: { ...request, references, schema }, isNormalized: shouldNormalize }
  }

  /**
   * Whether the schema exceeds the size limit and is certainly new, which is the case if no version of the subject has
   * the same references.
   */
  isOversizedAndNew(request: SchemaRequest, subject: string): boolean {
    if (!this.#schemas.isTooLarge(request, subject, this.#state)) return false
    const keyOf = ({ references }: SchemaText): string => this.#referencesKey(orderedReferences(references), subject)
    const target = keyOf(request)
    return !this.#state.versions(subject).some(version => keyOf(version) === target)
  }

  /** Finds the live version with exactly this text. It does not parse, so it also finds invalid imported schemas. */
  findByExactText(
    request: SchemaRequest,
    subject: string,
    { isNormalized }: Pick<LookupOptions, 'isNormalized'>
  ): SchemaVersion | null {
    if (isNormalized || effectiveConfig(this.#state, subject)['normalize'] === true) return null
    const match = this.#byGuid(request, subject)
    return match === undefined || match.isDeleted ? null : match
  }

  #byGuid(request: SchemaRequest, subject: string): SchemaVersion | undefined {
    const context = contextOf(subject)
    const id = this.#state.idOfGuid(context, guidOf(request))
    const versionsWithId = id === undefined ? [] : this.#state.byId(context, id)
    return versionsWithId.find(version => version.subject === subject && version.schemaType === request.schemaType)
  }

  /** The version of a subject that has this schema; the latest, if several do. */
  find(request: SchemaRequest, subject: string, options: LookupOptions): SchemaVersion | null {
    const exactMatch = this.findByExactText(request, subject, options)
    if (exactMatch !== null || this.isOversizedAndNew(request, subject)) return exactMatch
    const candidate = this.candidate(request, subject, options.isNormalized)
    // Try the request as sent, and then with the metadata and rules that a registration would inherit.
    const variants = [candidate.request]
    if (this.#state.hasSubject(subject, false)) variants.push(inheritContract(this.#state, subject, candidate.request))
    return firstFound(variants, variant => this.match({ ...candidate, request: variant }, subject, options.withDeleted))
  }

  match(candidate: Candidate, subject: string, withDeleted: boolean): SchemaVersion | null {
    const isVisible = ({ isDeleted }: SchemaVersion): boolean => withDeleted || !isDeleted
    const guidMatch = this.#byGuid(candidate.request, subject)
    if (guidMatch !== undefined && isVisible(guidMatch)) return guidMatch
    const candidates = this.#state
      .versions(subject)
      .filter(version => isVisible(version) && this.#matchesExceptText(candidate.request, version))
    if (candidates.length === 0) return null
    const identityOf = (schema: ParsedSchema): string =>
      (candidate.isNormalized ? schema.identity?.() : schema.portable?.()) ?? schema.formatted('resolved')
    const target = identityOf(candidate.parsed)
    // A stored schema that cannot be parsed does not match.
    const isSame = (version: SchemaVersion): boolean =>
      nullIfRejected(() => identityOf(this.#schemas.get(version, this.#state))) === target
    return candidates.findLast(isSame) ?? null
  }

  /** Searches the other contexts too if the subject is not qualified. */
  inAnyContext<T>(subject: string, find: (subject: string) => T | null): T | null {
    const otherContexts = contextOf(subject) === DEFAULT_CONTEXT ? this.#state.contexts.slice(1) : []
    const qualifiedSubjects = otherContexts
      .map(context => `${contextPrefix(context)}${subject}`)
      .filter(name => this.#state.hasSubject(name, true))
    // Treat an error in another context as no match: that context may lack the schema's references, so parsing fails.
    return find(subject) ?? firstFound(qualifiedSubjects, name => nullIfRejected(() => find(name)))
  }

  /** Compares everything but the text. A request may inline its references. */
  #matchesExceptText(request: SchemaRequest, version: SchemaVersion): boolean {
    if (version.schemaType !== request.schemaType) return false
    if (!sameContract(withoutVersion(version.metadata), withoutVersion(request.metadata))) return false
    if (!sameContract(version.ruleSet, request.ruleSet)) return false
    const isInline = request.references.length === 0 && version.references.length > 0
    return (
      isInline ||
      this.#referencesKey(request.references, version.subject) ===
        this.#referencesKey(version.references, version.subject)
    )
  }

  /** Serializes references with `latest` resolved to a version number. */
  #referencesKey(references: readonly SchemaReference[], parent: string): string {
    const resolvedReferences = references.map(({ name, subject, version }): Json => {
      const latest = version === -1 ? (this.#state.latest(relativeTo(parent, subject))?.version ?? version) : version
      return { name, subject, version: latest }
    })
    return writeJson(resolvedReferences)
  }
}

function firstFound<Key, T>(keys: readonly Key[], find: (key: Key) => T | null): T | null {
  for (const key of keys) {
    const match = find(key)
    if (match !== null) return match
  }
  return null
}

function nullIfRejected<T>(find: () => T | null): T | null {
  try {
    return find()
  } catch (error) {
    if (error instanceof RegistryError) return null
    throw error
  }
}

function orderedReferences(references: readonly SchemaReference[]): SchemaReference[] {
  const uniqueReferences = new Map(
    references.map(reference => [`${reference.subject} ${reference.version} ${reference.name}`, reference])
  )
  return [...uniqueReferences.values()].toSorted(
    (left, right) => left.subject.localeCompare(right.subject) || left.version - right.version
  )
}

/** Metadata and rules are each merged from the config's default, the request, and the config's override, in order. */
const CONTRACT_PARTS = {
  metadata: { defaultKey: 'defaultMetadata', overrideKey: 'overrideMetadata', merge: mergeMetadata },
  ruleSet: { defaultKey: 'defaultRuleSet', overrideKey: 'overrideRuleSet', merge: mergeRuleSets }
} as const

/** The request with the metadata and rules that a registration would store. */
export function inheritContract(state: RegistryState, subject: string, request: SchemaRequest): SchemaRequest {
  const config = effectiveConfig(state, subject) as Partial<Record<string, JsonObject>>
  const mergeLayers = (part: keyof typeof CONTRACT_PARTS): JsonObject | null => {
    const { defaultKey, overrideKey, merge } = CONTRACT_PARTS[part]
    const layers = [config[defaultKey], request[part] ?? state.latest(subject)?.[part], config[overrideKey]]
    return layers.reduce<JsonObject | null>((merged, layer = null) => merge(merged, layer), null)
  }
  return { ...request, metadata: mergeLayers('metadata'), ruleSet: mergeLayers('ruleSet') }
}

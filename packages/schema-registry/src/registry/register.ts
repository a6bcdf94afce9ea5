// Registers a schema as the next version of a subject, unless it is already registered or is rejected.

import { errors, type RegistryError } from '../errors.ts'
import { versionIn, withVersion } from '../log/contract.ts'
import { guidOf, type Mode, type RegistryRecord, tombstoneOf, type WritePlan } from '../log/records.ts'
import { compatibilityProblems } from '../schema/compatibility.ts'
import { type JsonObject, member } from '../schema/json-text.ts'
import type { ParsedSchema } from '../schema/parsed-schema.ts'
import type { RegistryState, SchemaVersion } from '../state.ts'
import { contextOf } from '../subject-name.ts'
import { type Candidate, inheritContract, Lookup } from './lookup.ts'
import { type ParsedSchemas, rejectingInvalid, type SchemaRequest } from './parsed-schemas.ts'
import { effectiveConfig, effectiveMode, readOnly, rulesFor } from './settings.ts'

export interface RegisterOptions {
  readonly isNormalized: boolean
  /** Skips the compatibility check. */
  readonly isForced: boolean
}

export interface Registered extends SchemaRequest {
  readonly guid: string
  /** A new id was assigned. */
  readonly isNew: boolean
  /** The compatibility check ran. */
  readonly isChecked: boolean
}

export class Registration {
  readonly #schemas: ParsedSchemas
  readonly #state: RegistryState
  readonly #lookup: Lookup

  constructor(schemas: ParsedSchemas, state: RegistryState) {
    this.#schemas = schemas
    this.#state = state
    this.#lookup = new Lookup(schemas, state)
  }

  /** Throws RegistryError. */
  register(subject: string, submitted: SchemaRequest, options: RegisterOptions): WritePlan<Registered> {
    const mode = effectiveMode(this.#state, subject)
    const isImport = mode === 'IMPORT'
    const versions = this.#state.versions(subject)
    const next = (versions.at(-1)?.version ?? 0) + 1
    const request = isImport
      ? submitted
      : withVersionProperty(inheritContract(this.#state, subject, inheritText(this.#state, subject, submitted)), next)
    const verbatim = this.#ifIdAndVersionMatch(this.#lookup.verbatim(request, subject, options), request)
    if (verbatim !== null) return { records: [], result: registered(verbatim) }
    const candidate = this.candidate(request, subject, options.isNormalized)
    const known = this.#ifIdAndVersionMatch(this.#lookup.match(candidate, subject, false), request)
    if (known !== null) return { records: [], result: registered(known) }
    this.#validateNew(request, subject)
    const isChecked = !isImport && !options.isForced
    const proposal: Proposal = {
      ...this.#idFor(candidate.request, subject),
      subject,
      mode,
      version: submitted.version <= 0 ? next : submitted.version,
      nextVersion: next,
      problems: () => (isChecked ? this.problems(candidate.parsed, subject, versions, candidate.request) : [])
    }
    admit(proposal)
    const { id, version } = proposal
    const isNew = this.#state.byId(contextOf(subject), id).length === 0
    return {
      records: this.#recordsOf(proposal, candidate.request),
      result: { ...candidate.request, id, version, guid: guidOf(candidate.request), isNew, isChecked }
    }
  }

  /** Applies the size limit before it parses. Throws RegistryError. */
  candidate(request: SchemaRequest, subject: string, isNormalized: boolean): Candidate {
    if (this.#lookup.isOversizedAndNew(request, subject)) this.#validateNew(request, subject)
    return this.#lookup.candidate(request, subject, isNormalized)
  }

  /** Throws RegistryError if registering this schema would fail validation. */
  validate(candidate: Candidate, subject: string): void {
    if (this.#lookup.match(candidate, subject, false) === null) this.#validateNew(candidate.request, subject)
  }

  /** Imported schemas passed the rules of their own registry, which may have been laxer. */
  #validateNew(request: SchemaRequest, subject: string): void {
    const isOff = effectiveConfig(this.#state, subject)['validateNewSchemas'] === false
    if (!isOff && effectiveMode(this.#state, subject) !== 'IMPORT')
      this.#schemas.validate(request, subject, this.#state)
  }

  /** The incompatibilities with the versions of a subject. Soft-deleted versions are ignored. */
  problems(
    schema: ParsedSchema,
    subject: string,
    versions: readonly SchemaVersion[],
    { metadata }: Pick<SchemaRequest, 'metadata'>
  ): string[] {
    const group = effectiveConfig(this.#state, subject)['compatibilityGroup']
    const groupOf = (owner: Pick<SchemaRequest, 'metadata'>): unknown =>
      typeof group === 'string' ? member((owner.metadata?.['properties'] ?? {}) as JsonObject, group) : undefined
    const earlier = versions
      .filter(version => !version.isDeleted && groupOf(version) === groupOf({ metadata }))
      .toReversed()
      .map(version => ({ version: version.version, schema: () => this.#schemas.get(version, this.#state) }))
    const rules = rulesFor(this.#state, subject)
    const problems = rejectingInvalid(schema.type, () => compatibilityProblems(schema, earlier, rules))
    return problems.length === 0 ? [] : [...problems, `{compatibility: '${rules.level}'}`]
  }

  /** Null unless `found` has the id and version that the request specifies. */
  #ifIdAndVersionMatch(found: SchemaVersion | null, { id, version }: SchemaRequest): SchemaVersion | null {
    if (found === null || (id >= 0 && id !== found.id)) return null
    const requestedVersion = version === -1 ? this.#state.latest(found.subject)?.version : version
    return requestedVersion === 0 || requestedVersion === found.version ? found : null
  }

  /** The same schema has the same id in all subjects of a context. */
  #idFor(request: SchemaRequest, subject: string): Pick<Proposal, 'id' | 'isIdExplicit' | 'idOwner'> {
    const [context, guid] = [contextOf(subject), guidOf(request)]
    // The GUID does not cover the type, and one text can be both Avro and JSON Schema.
    const hasType = (owner: SchemaVersion | undefined): boolean => owner?.schemaType === request.schemaType
    if (request.id >= 0) {
      const [owner] = this.#state.byId(context, request.id)
      return { id: request.id, isIdExplicit: true, idOwner: hasType(owner) && owner?.guid === guid ? undefined : owner }
    }
    const known = this.#state.idOfGuid(context, guid)
    const isKnown = known !== undefined && hasType(this.#state.byId(context, known)[0])
    return { id: isKnown ? known : this.#state.maxId(context) + 1, isIdExplicit: false, idOwner: undefined }
  }

  /** Registering a schema again removes its soft-deleted versions, unless other schemas reference them. */
  #recordsOf({ subject, id, version }: Proposal, request: SchemaRequest): RegistryRecord[] {
    const { schemaType, references, metadata, ruleSet, schema } = request
    const value = { id, schemaType, references, metadata, ruleSet, schema, isDeleted: false }
    const context = contextOf(subject)
    const replaced = this.#state
      .versions(subject)
      .filter(old => old.isDeleted && old.id === id && old.version < version)
      .filter(old => this.#state.referrers(subject, old.version).length === 0)
    return [
      ...(this.#state.hasContext(context) ? [] : [{ kind: 'context', context, exists: true } as const]),
      ...replaced.map(tombstoneOf),
      { kind: 'schema', subject, version, value }
    ]
  }
}

function registered(existing: SchemaVersion): Registered {
  const { id, version, guid, schemaType, references, metadata, ruleSet, schema } = existing
  return { id, version, guid, schemaType, references, metadata, ruleSet, schema, isNew: false, isChecked: false }
}

/**
 * A request without a schema reuses the latest schema and changes only its metadata and rules. Throws RegistryError.
 */
function inheritText(state: RegistryState, subject: string, request: SchemaRequest): SchemaRequest {
  const source = request.schema.trim() === '' ? state.latest(subject) : request
  if (source === undefined) throw errors.invalidSchema('the request has no schema')
  return { ...request, schemaType: source.schemaType, schema: source.schema, references: source.references }
}

/** Sets the `confluent:version` metadata property if the request specifies a version or already has the property. */
function withVersionProperty(request: SchemaRequest, version: number): SchemaRequest {
  const isNumbered = request.version !== 0 || versionIn(request.metadata) !== undefined
  return isNumbered ? { ...request, metadata: withVersion(request.metadata, version) } : request
}

/** Records carry the id as a signed 32-bit integer. */
const ID_MAX = 2 ** 31 - 1

/** The version that a registration would store. */
interface Proposal {
  readonly subject: string
  readonly mode: Mode
  readonly id: number
  readonly isIdExplicit: boolean
  /** A version that has the id and a different schema. */
  readonly idOwner: SchemaVersion | undefined
  readonly version: number
  readonly nextVersion: number
  /** Runs the compatibility check, which is costly. */
  readonly problems: () => readonly string[]
}

/** The checks that a new version must pass. The first error is returned to the client. */
const ADMISSION_CHECKS: readonly ((proposal: Proposal) => RegistryError | false)[] = [
  ({ subject, mode }) => mode.startsWith('READONLY') && readOnly(subject),
  ({ subject, mode, isIdExplicit }) =>
    isIdExplicit && mode !== 'IMPORT' && errors.notPermitted(`an explicit id requires IMPORT mode on '${subject}'`),
  ({ subject, mode, isIdExplicit }) =>
    !isIdExplicit &&
    mode === 'IMPORT' &&
    errors.notPermitted(`'${subject}' is in IMPORT mode, which requires an explicit id`),
  ({ subject, problems }) => {
    const found = problems()
    return found.length > 0 && errors.incompatible(subject, found)
  },
  ({ subject, mode, version, nextVersion }) =>
    version !== nextVersion &&
    mode !== 'IMPORT' &&
    errors.invalidSchema(`the next version of '${subject}' is ${nextVersion}, not ${version}`),
  ({ id }) => id > ID_MAX && errors.notPermitted(`a schema id must be at most ${ID_MAX}`),
  ({ id, idOwner }) =>
    idOwner !== undefined &&
    errors.notPermitted(`id ${id} belongs to another schema, version ${idOwner.version} of '${idOwner.subject}'`)
]

/** Throws RegistryError. */
function admit(proposal: Proposal): void {
  for (const check of ADMISSION_CHECKS) {
    const error = check(proposal)
    if (error !== false) throw error
  }
}

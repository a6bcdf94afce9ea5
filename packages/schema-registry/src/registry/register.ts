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
import { effectiveConfig, effectiveMode, readOnlyError, rulesFor } from './settings.ts'

export interface RegisterOptions {
  readonly isNormalized: boolean
  /** Skips the compatibility check. */
  readonly isForced: boolean
  /** See `RegistryRequest.hashesIds`. */
  readonly hashesIds?: boolean
  /** Registers as in IMPORT mode, whatever the subject's mode is. */
  readonly isImport?: boolean
}

export interface RegistrationResult extends SchemaRequest {
  readonly guid: string
  /** Whether a new schema id was assigned. */
  readonly isNew: boolean
  /** Whether the compatibility check ran. */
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

  /** Plans the records that register a schema. Throws RegistryError if the schema is rejected. */
  register(subject: string, clientRequest: SchemaRequest, options: RegisterOptions): WritePlan<RegistrationResult> {
    const mode = options.isImport === true ? 'IMPORT' : effectiveMode(this.#state, subject)
    const isImport = mode === 'IMPORT'
    const versions = this.#state.versions(subject)
    const next = (versions.at(-1)?.version ?? 0) + 1
    const request = isImport
      ? clientRequest
      : withVersionProperty(
          inheritContract(this.#state, subject, inheritText(this.#state, subject, clientRequest)),
          next
        )
    const exactMatch = this.#ifIdAndVersionMatch(this.#lookup.findByExactText(request, subject, options), request)
    if (exactMatch !== null) return { records: [], result: resultForExisting(exactMatch) }
    const candidate = (isImport ? this.#lookup : this).candidate(request, subject, options.isNormalized)
    const existingVersion = this.#ifIdAndVersionMatch(this.#lookup.match(candidate, subject, false), request)
    if (existingVersion !== null) return { records: [], result: resultForExisting(existingVersion) }
    if (!isImport) this.#validateNew(request, subject)
    const isChecked = !isImport && !options.isForced
    const proposal: ProposedVersion = {
      ...this.#idFor(candidate.request, subject, options),
      subject,
      mode,
      version: clientRequest.version <= 0 ? next : clientRequest.version,
      nextVersion: next,
      problems: () => (isChecked ? this.problems(candidate.parsed, subject, versions, candidate.request) : [])
    }
    checkAdmission(proposal)
    const { id, version } = proposal
    const isNew = this.#state.byId(contextOf(subject), id).length === 0
    return {
      records: this.#recordsOf(proposal, candidate.request),
      result: { ...candidate.request, id, version, guid: guidOf(candidate.request), isNew, isChecked }
    }
  }

  /** Checks the size limit, and then parses the request. Throws RegistryError. */
  candidate(request: SchemaRequest, subject: string, isNormalized: boolean): Candidate {
    if (this.#lookup.isOversizedAndNew(request, subject)) this.#validateNew(request, subject)
    return this.#lookup.candidate(request, subject, isNormalized)
  }

  /** Throws RegistryError if registering this schema would fail validation. */
  validate(candidate: Candidate, subject: string): void {
    if (this.#lookup.match(candidate, subject, false) === null) this.#validateNew(candidate.request, subject)
  }

  /** Applies the strict rules for new schemas, except in IMPORT mode: the source registry may have been less strict. */
  #validateNew(request: SchemaRequest, subject: string): void {
    const isValidationDisabled = effectiveConfig(this.#state, subject)['validateNewSchemas'] === false
    if (!isValidationDisabled && effectiveMode(this.#state, subject) !== 'IMPORT')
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
    const earlierVersions = versions
      .filter(version => !version.isDeleted && groupOf(version) === groupOf({ metadata }))
      .toReversed()
      .map(version => ({ version: version.version, schema: () => this.#schemas.get(version, this.#state) }))
    const rules = rulesFor(this.#state, subject)
    const problems = rejectingInvalid(schema.type, () => compatibilityProblems(schema, earlierVersions, rules))
    return problems.length === 0 ? [] : [...problems, `{compatibility: '${rules.level}'}`]
  }

  /** Returns `match` if it has the id and version that the request specifies, and null otherwise. */
  #ifIdAndVersionMatch(match: SchemaVersion | null, { id, version }: SchemaRequest): SchemaVersion | null {
    if (match === null || (id >= 0 && id !== match.id)) return null
    const requestedVersion = version === -1 ? this.#state.latest(match.subject)?.version : version
    return requestedVersion === 0 || requestedVersion === match.version ? match : null
  }

  /** Chooses the schema id. The same schema has the same id in all subjects of a context. */
  #idFor(
    request: SchemaRequest,
    subject: string,
    { hashesIds }: RegisterOptions
  ): Pick<ProposedVersion, 'id' | 'isIdExplicit' | 'idOwner'> {
    const context = contextOf(subject)
    const guid = guidOf(request)
    // The GUID does not cover the type, and one text can be both Avro and JSON Schema.
    const hasType = (owner: SchemaVersion | undefined): boolean => owner?.schemaType === request.schemaType
    if (request.id >= 0) {
      const [owner] = this.#state.byId(context, request.id)
      return { id: request.id, isIdExplicit: true, idOwner: hasType(owner) && owner?.guid === guid ? undefined : owner }
    }
    const existingId = this.#state.idOfGuid(context, guid)
    const isKnown = existingId !== undefined && hasType(this.#state.byId(context, existingId)[0])
    let newId = hashesIds
      ? HASHED_ID_MIN + (Number.parseInt(guid.slice(0, 8), 16) % HASHED_ID_MIN)
      : this.#state.maxId(context) + 1
    while (this.#state.byId(context, newId).length > 0) newId++
    return { id: isKnown ? existingId : newId, isIdExplicit: false, idOwner: undefined }
  }

  /** Registering a schema again removes its soft-deleted versions, unless other schemas reference them. */
  #recordsOf({ subject, id, version }: ProposedVersion, request: SchemaRequest): RegistryRecord[] {
    const { schemaType, references, metadata, ruleSet, schema } = request
    const value = { id, schemaType, references, metadata, ruleSet, schema, isDeleted: false }
    const context = contextOf(subject)
    const replacedVersions = this.#state
      .versions(subject)
      .filter(oldVersion => oldVersion.isDeleted && oldVersion.id === id && oldVersion.version < version)
      .filter(oldVersion => this.#state.referrers(subject, oldVersion.version).length === 0)
    return [
      ...(this.#state.hasContext(context) ? [] : [{ kind: 'context', context, exists: true } as const]),
      ...replacedVersions.map(tombstoneOf),
      { kind: 'schema', subject, version, value }
    ]
  }
}

function resultForExisting(schemaVersion: SchemaVersion): RegistrationResult {
  const { id, version, guid, schemaType, references, metadata, ruleSet, schema } = schemaVersion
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
/** Hashed ids are below twice this value, which leaves a billion sequential ids above them. */
const HASHED_ID_MIN = 2 ** 29

/** The version that a registration would store. */
interface ProposedVersion {
  readonly subject: string
  readonly mode: Mode
  readonly id: number
  readonly isIdExplicit: boolean
  /** An existing version that uses the same id for a different schema. */
  readonly idOwner: SchemaVersion | undefined
  readonly version: number
  readonly nextVersion: number
  /** Runs the compatibility check, which is costly. */
  readonly problems: () => readonly string[]
}

/** The checks that a new version must pass. The first error is returned to the client. */
const ADMISSION_CHECKS: readonly ((proposal: ProposedVersion) => RegistryError | false)[] = [
  ({ subject, mode }) => mode.startsWith('READONLY') && readOnlyError(subject),
  ({ subject, mode, isIdExplicit }) =>
    isIdExplicit && mode !== 'IMPORT' && errors.notPermitted(`an explicit id requires IMPORT mode on '${subject}'`),
  ({ subject, mode, isIdExplicit }) =>
    !isIdExplicit &&
    mode === 'IMPORT' &&
    errors.notPermitted(`'${subject}' is in IMPORT mode, which requires an explicit id`),
  ({ subject, problems }) => {
    const incompatibilities = problems()
    return incompatibilities.length > 0 && errors.incompatible(subject, incompatibilities)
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

/** Throws the RegistryError of the first check that fails. */
function checkAdmission(proposal: ProposedVersion): void {
  for (const check of ADMISSION_CHECKS) {
    const error = check(proposal)
    if (error !== false) throw error
  }
}

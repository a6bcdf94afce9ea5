// `/subjects` and `/compatibility`: the versions of a subject.
import { errors, RegistryError } from '../errors.ts'
import { deleteSubject, deleteVersion } from '../registry/delete.ts'
import { inheritContract, Lookup } from '../registry/lookup.ts'
import { Registration } from '../registry/register.ts'
import { rulesFor } from '../registry/settings.ts'
import type { Json, JsonObject } from '../schema/json-text.ts'
import { isSerialized } from '../schema/protobuf/format.ts'
import type { RegistryState, SchemaVersion } from '../state.ts'
import { ALL_CONTEXTS, isValidSubject } from '../subject-name.ts'
import { authorizeFormat } from './authorization.ts'
import { registeredEntity, schemaRequest, versionEntity, withQualifiedReferences } from './entities.ts'
import { type RegistryRoute, type RouteContext, type RouteRequest, subjectOf } from './exchange.ts'
import { SCHEMA_BODY } from './input.ts'
import { subjectsWithPrefix } from './schemas.ts'

const LOOKUP = { method: 'POST', isLookup: true, body: SCHEMA_BODY } as const
const DELETION = { method: 'DELETE', parameters: ['permanent'] } as const

export function subjectRoutes(context: RouteContext): readonly RegistryRoute[] {
  const routes = new SubjectRoutes(context)
  return [
    { method: 'GET', path: '/subjects', handle: call => routes.list(call) },
    { ...LOOKUP, path: '/subjects/:subject', handle: call => routes.find(call) },
    { ...DELETION, path: '/subjects/:subject', handle: call => routes.delete(call) },
    { method: 'GET', path: '/subjects/:subject/metadata', handle: call => routes.findByMetadata(call) },
    { method: 'GET', path: '/subjects/:subject/versions', handle: call => routes.listVersions(call) },
    {
      method: 'POST',
      path: '/subjects/:subject/versions',
      parameters: ['normalize', 'format', 'force', 'import'],
      body: SCHEMA_BODY,
      handle: call => routes.register(call)
    },
    { method: 'GET', path: '/subjects/:subject/versions/:version', handle: call => routes.version(call) },
    {
      method: 'GET',
      path: '/subjects/:subject/versions/:version/schema',
      handle: async call => ({ plain: (await routes.version(call))['schema'] as string })
    },
    {
      method: 'GET',
      path: '/subjects/:subject/versions/:version/referencedby',
      handle: call => routes.referrers(call)
    },
    { ...DELETION, path: '/subjects/:subject/versions/:version', handle: call => routes.deleteVersion(call) },
    { ...LOOKUP, path: '/compatibility/subjects/:subject/versions', handle: call => routes.check(call, null) },
    {
      ...LOOKUP,
      path: '/compatibility/subjects/:subject/versions/:version',
      handle: call => routes.check(call, call.version(1))
    }
  ]
}

class SubjectRoutes {
  readonly #context: RouteContext

  constructor(context: RouteContext) {
    this.#context = context
  }

  async list(call: RouteRequest): Promise<Json> {
    const state = await this.#context.registry.state()
    const subjects = subjectsWithPrefix(state, call.query.get('subjectPrefix') ?? ALL_CONTEXTS)
    return call.page(
      subjects.filter(
        subject =>
          call.isAllowed('DESCRIBE', subject) && this.#passesDeletedFilter(call, !state.hasSubject(subject, false))
      )
    )
  }

  /** Finds the version that has this schema. */
  async find(call: RouteRequest): Promise<Json> {
    const { state, subject } = await this.#resolveSubject(call)
    const request = schemaRequest(call.body())
    const options = { isNormalized: call.flag('normalize'), withDeleted: call.flag('deleted') }
    const lookup = new Lookup(this.#context.registry.schemas, state)
    const schemaVersion = lookup.inAnyContext(subject, name => lookup.find(request, name, options))
    if (schemaVersion !== null) return versionEntity(this.#withRequestedFormat(schemaVersion, call, state))
    throw state.hasSubject(subject, options.withDeleted) ? errors.schemaNotFound() : errors.subjectNotFound(subject)
  }

  async findByMetadata(call: RouteRequest): Promise<Json> {
    const { state, subject } = await this.#resolveSubject(call)
    const keys = call.query.getAll('key')
    const values = call.query.getAll('value')
    if (keys.length !== values.length) throw new RegistryError(400, 'pass one value for each key')
    const matches = ({ isDeleted, metadata }: SchemaVersion): boolean => {
      const properties = (metadata?.['properties'] ?? {}) as JsonObject
      return (!isDeleted || call.flag('deleted')) && keys.every((key, index) => properties[key] === values[index])
    }
    const schemaVersion = state.versions(subject).findLast(version => version.metadata !== null && matches(version))
    if (schemaVersion !== undefined) return versionEntity(this.#withRequestedFormat(schemaVersion, call, state))
    throw state.hasSubject(subject, call.flag('deleted')) ? errors.schemaNotFound() : errors.subjectNotFound(subject)
  }

  async listVersions(call: RouteRequest): Promise<Json> {
    const { state, subject } = await this.#resolveSubject(call)
    const negatesDeleted = call.flag('deletedAsNegative')
    const withDeleted = call.flag('deleted') || call.flag('deletedOnly')
    if (!state.hasSubject(subject, withDeleted)) throw errors.subjectNotFound(subject)
    const versions = state
      .versions(subject)
      .filter(({ isDeleted }) => negatesDeleted || this.#passesDeletedFilter(call, isDeleted))
    return call.page(versions.map(({ version, isDeleted }) => (negatesDeleted && isDeleted ? -version : version)))
  }

  async register(call: RouteRequest): Promise<Json> {
    const { registry, reporter } = this.#context
    const request = schemaRequest(call.body())
    if (!isValidSubject(call.param(0), false)) throw errors.invalidSubject(call.param(0))
    const options = {
      isNormalized: call.flag('normalize'),
      isForced: call.flag('force'),
      isImport: call.flag('import'),
      hashesIds: call.hashesIds
    }
    let level = ''
    try {
      const registeredSchema = await registry.write(state => {
        const subject = subjectOf(call, state)
        level = rulesFor(state, subject).level
        return new Registration(registry.schemas, state).register(subject, request, options)
      })
      if (registeredSchema.isNew) reporter.schemaRegistered()
      if (registeredSchema.isChecked) reporter.compatibilityChecked(level, true)
      // Return a Protobuf schema in the format of the request, text or serialized descriptor. The Python client caches
      // the response, and can parse only the format that it sent.
      const isSerializedRequest = request.schemaType === 'PROTOBUF' && isSerialized(request.schema)
      const format = call.query.get('format') || (isSerializedRequest ? 'serialized' : '')
      if (format === '') return registeredEntity(registeredSchema)
      const state = await registry.state()
      const subject = subjectOf(call, state)
      authorizeFormat({ subject, references: registeredSchema.references }, call, state)
      const schema = registry.schemas.parse(registeredSchema, subject, state)
      return registeredEntity({ ...registeredSchema, schema: schema.formatted(format) })
    } catch (error) {
      if (error instanceof RegistryError && error.status === 409) reporter.compatibilityChecked(level, false)
      throw error
    }
  }

  async version(call: RouteRequest): Promise<JsonObject> {
    const { state, subject } = await this.#resolveSubject(call)
    const version = call.version(1)
    const lookup = new Lookup(this.#context.registry.schemas, state)
    const withDeleted = call.flag('deleted')
    const schemaVersion = lookup.inAnyContext(subject, name => {
      const targetVersion = state.resolveVersion(name, version)
      return targetVersion !== undefined && (!targetVersion.isDeleted || withDeleted) ? targetVersion : null
    })
    if (schemaVersion !== null) {
      return versionEntity(
        withQualifiedReferences(
          this.#withRequestedFormat(schemaVersion, call, state),
          call.query.get('referenceFormat')
        )
      )
    }
    throw state.hasSubject(subject, withDeleted) ? errors.versionNotFound(version) : errors.subjectNotFound(subject)
  }

  async referrers(call: RouteRequest): Promise<Json> {
    const { state, subject } = await this.#resolveSubject(call)
    const version = call.version(1)
    const schemaVersion = state.resolveVersion(subject, version)
    if (schemaVersion === undefined) {
      throw state.hasSubject(subject, true) ? errors.versionNotFound(version) : errors.subjectNotFound(subject)
    }
    const referrers = state
      .referrers(subject, schemaVersion.version)
      .filter(({ isDeleted }) => !isDeleted || call.flag('deleted'))
    return call.page([...new Set(referrers.map(({ id }) => id))].toSorted((left, right) => left - right))
  }

  async delete(call: RouteRequest): Promise<Json> {
    return this.#context.registry.write(state => deleteSubject(state, subjectOf(call, state), call.flag('permanent')))
  }

  async deleteVersion(call: RouteRequest): Promise<Json> {
    const deletion = { version: call.version(1), isPermanent: call.flag('permanent') }
    return this.#context.registry.write(state => deleteVersion(state, subjectOf(call, state), deletion))
  }

  /** Checks compatibility with `version` or, if it is null, with the versions that the compatibility level selects. */
  async check(call: RouteRequest, version: number | null): Promise<Json> {
    const { state, subject } = await this.#resolveSubject(call)
    const { registry, reporter } = this.#context
    const request = schemaRequest(call.body())
    const latest = version === -1 ? state.latest(subject) : undefined
    const targetVersion = version === null ? undefined : (latest ?? state.version(subject, version))
    if (version !== null && version !== -1 && (targetVersion === undefined || targetVersion.isDeleted))
      throw errors.versionNotFound(version)
    const versionsToCheck =
      version === null ? state.versions(subject) : targetVersion === undefined ? [] : [targetVersion]
    const problems = this.#problems(call, () => {
      const registration = new Registration(registry.schemas, state)
      const candidate = registration.candidate(request, subject, call.flag('normalize'))
      registration.validate(candidate, subject)
      const effectiveRequest = inheritContract(state, subject, request)
      return registration.problems(candidate.parsed, subject, versionsToCheck, effectiveRequest)
    })
    reporter.compatibilityChecked(rulesFor(state, subject).level, problems.length === 0)
    return { is_compatible: problems.length === 0, ...(call.flag('verbose') ? { messages: problems } : {}) }
  }

  /** With `verbose`, an invalid schema is reported in `messages` instead of as an error. */
  #problems(call: RouteRequest, find: () => string[]): string[] {
    try {
      return find()
    } catch (error) {
      if (error instanceof RegistryError && call.flag('verbose')) return [error.message]
      throw error
    }
  }

  async #resolveSubject(call: RouteRequest): Promise<{ readonly state: RegistryState; readonly subject: string }> {
    const state = await this.#context.registry.state()
    return { state, subject: subjectOf(call, state) }
  }

  #passesDeletedFilter(call: RouteRequest, isDeleted: boolean): boolean {
    if (call.flag('deletedOnly')) return isDeleted
    return !isDeleted || call.flag('deleted')
  }

  #withRequestedFormat(version: SchemaVersion, call: RouteRequest, state: RegistryState): SchemaVersion {
    const format = call.query.get('format') ?? ''
    if (format === '') return version
    authorizeFormat(version, call, state)
    return { ...version, schema: this.#context.registry.schemas.get(version, state).formatted(format) }
  }
}

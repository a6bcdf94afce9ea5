// The `/schemas` routes: lookups by id or GUID, across subjects.
import { errors, RegistryError } from '../errors.ts'
import { SCHEMA_TYPES } from '../registry/parsed-schemas.ts'
import type { Json } from '../schema/json-text.ts'
import type { RegistryState, SchemaVersion } from '../state.ts'
import { ALL_CONTEXTS, contextOf, contextPrefix, DEFAULT_CONTEXT, parseSubject } from '../subject-name.ts'
import { authorizeFormat } from './authorization.ts'
import { schemaEntity, versionEntity, withQualifiedReferences } from './entities.ts'
import type { RegistryRoute, RouteContext, RouteRequest } from './exchange.ts'

const SCHEMAS_MAX = 1000

export function schemaRoutes({ registry, reporter }: RouteContext): readonly RegistryRoute[] {
  /** The versions that share an id; throws when there is none. */
  const byId = async (call: RouteRequest): Promise<{ state: RegistryState; versions: readonly SchemaVersion[] }> => {
    const state = await registry.state()
    const versions = readableVersions(versionsWithId(state, call.id(0), call.query.get('subject')), call)
    reporter.schemaLookedUp(versions.length > 0)
    if (versions.length === 0) throw errors.schemaNotFound(call.id(0))
    return { state, versions }
  }
  const textOf = (version: SchemaVersion, call: RouteRequest, state: RegistryState): string => {
    const format = call.query.get('format') ?? ''
    authorizeFormat(version, call, state)
    return format === '' ? version.schema : registry.schemas.get(version, state).formatted(format)
  }
  return [
    { method: 'GET', path: '/schemas', handle: async call => listSchemas(await registry.state(), call) },
    { method: 'GET', path: '/schemas/types', handle: async () => SCHEMA_TYPES },
    {
      method: 'GET',
      path: '/schemas/ids/:id',
      handle: async call => {
        const { state, versions } = await byId(call)
        const version = versions[0] as SchemaVersion
        const responseVersion = withQualifiedReferences(
          { ...version, schema: textOf(version, call, state) },
          call.query.get('referenceFormat')
        )
        const maxId = call.flag('fetchMaxId') ? { maxId: state.maxId(contextOf(version.subject)) } : {}
        return { ...schemaEntity(responseVersion, call.query.has('subject')), ...maxId }
      }
    },
    {
      method: 'GET',
      path: '/schemas/ids/:id/schema',
      handle: async call => {
        const { state, versions } = await byId(call)
        return { plain: textOf(versions[0] as SchemaVersion, call, state) }
      }
    },
    {
      method: 'GET',
      path: '/schemas/ids/:id/subjects',
      handle: async call => call.page(visibleVersions((await byId(call)).versions, call).map(({ subject }) => subject))
    },
    {
      method: 'GET',
      path: '/schemas/ids/:id/versions',
      handle: async call =>
        call.page(
          visibleVersions((await byId(call)).versions, call).map(({ subject, version }) => ({ subject, version }))
        )
    },
    {
      method: 'GET',
      path: '/schemas/guids/:guid',
      handle: async call => {
        const state = await registry.state()
        const [match] = findByGuid(state, call.param(0))
        const version = match === undefined ? undefined : readableVersions(state.byId(match.context, match.id), call)[0]
        if (version === undefined) throw errors.schemaNotFound(call.param(0))
        return schemaEntity({ ...version, schema: textOf(version, call, state) }, false)
      }
    },
    {
      method: 'GET',
      path: '/schemas/guids/:guid/ids',
      handle: async call => findByGuid(await registry.state(), call.param(0))
    }
  ]
}

/**
 * Finds the versions with schema id `id` in the requested subject's context, or in any context if the subject is
 * unqualified. They are sorted by subject, because their order in the log changes with compaction.
 */
function versionsWithId(state: RegistryState, id: number, requestedSubject: string | null): readonly SchemaVersion[] {
  const { context, subject } = parseSubject(requestedSubject ?? '')
  const sortedVersions = (name: string): readonly SchemaVersion[] =>
    state.byId(name, id).toSorted((left, right) => (left.subject < right.subject ? -1 : 1))
  const contextVersions = sortedVersions(context)
  if (subject === '') return contextVersions
  const withSubjectFirst = (versions: readonly SchemaVersion[], name: string): readonly SchemaVersion[] | null => {
    const subjectVersion = versions.find(version => version.subject === name)
    return subjectVersion === undefined
      ? null
      : [subjectVersion, ...versions.filter(version => version !== subjectVersion)]
  }
  const matches = withSubjectFirst(contextVersions, requestedSubject ?? '')
  if (matches !== null || context !== DEFAULT_CONTEXT) return matches ?? []
  for (const otherContext of state.contexts.slice(1)) {
    const otherMatches = withSubjectFirst(sortedVersions(otherContext), `${contextPrefix(otherContext)}${subject}`)
    if (otherMatches !== null) return otherMatches
  }
  return contextVersions
}

/** Keeps the versions whose subject the caller may read. Throws RegistryError if the ACLs deny all of them. */
function readableVersions(versions: readonly SchemaVersion[], call: RouteRequest): readonly SchemaVersion[] {
  const allowedVersions = versions.filter(({ subject }) => call.isAllowed('READ', subject))
  if (allowedVersions.length === 0 && versions.length > 0) {
    throw new RegistryError(40301, 'the ACLs do not allow READ on any subject of this schema')
  }
  return allowedVersions
}

function visibleVersions(versions: readonly SchemaVersion[], call: RouteRequest): readonly SchemaVersion[] {
  return versions.filter(({ isDeleted }) => !isDeleted || call.flag('deleted'))
}

function findByGuid(state: RegistryState, guid: string): { readonly context: string; readonly id: number }[] {
  return state.contexts.flatMap(context => {
    const id = state.idOfGuid(context, guid.toLowerCase())
    return id === undefined ? [] : [{ context, id }]
  })
}

function listSchemas(state: RegistryState, call: RouteRequest): Json {
  const subjects = subjectsWithPrefix(state, call.query.get('subjectPrefix') ?? '')
  const versions = subjects
    .filter(subject => call.isAllowed('READ', subject))
    .flatMap(subject => {
      const subjectVersions = visibleVersions(state.versions(subject), call)
      return call.flag('latestOnly') ? subjectVersions.slice(-1) : subjectVersions
    })
  return call.page(versions, SCHEMAS_MAX).map(versionEntity)
}

/** The matching subjects, sorted. An unqualified prefix is in the default context; `:*:` matches all contexts. */
export function subjectsWithPrefix(state: RegistryState, prefix: string): string[] {
  const parsedPrefix = prefix === '' ? { context: DEFAULT_CONTEXT, subject: '' } : parseSubject(prefix)
  const isInScope = (text: string): boolean => {
    const { context, subject } = parseSubject(text)
    return (
      (prefix.startsWith(ALL_CONTEXTS) || context === parsedPrefix.context) && subject.startsWith(parsedPrefix.subject)
    )
  }
  return [...state.subjectNames].filter(isInScope).toSorted()
}

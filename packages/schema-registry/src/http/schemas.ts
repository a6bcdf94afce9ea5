// `/schemas`: by id, whatever subject they are in.
import { RegistryRefused, refused } from '../refused.ts'
import { SCHEMA_TYPES } from '../registry/parsed-schemas.ts'
import type { Json } from '../schema/json-text.ts'
import type { RegistryState, SchemaVersion } from '../state.ts'
import { ALL_CONTEXTS, contextOf, contextPrefix, DEFAULT_CONTEXT, parseSubject } from '../subject-name.ts'
import { schemaEntity, versionEntity, withQualifiedReferences } from './entities.ts'
import type { Call } from './exchange.ts'
import { authorizeFormat } from './reference-rights.ts'
import type { RegistryRoute, RouteContext } from './routes.ts'

const SCHEMAS_MAX = 1000

export function schemaRoutes({ registry, probe }: RouteContext): readonly RegistryRoute[] {
  /** The versions that share an id; throws when there is none. */
  const byId = async (call: Call): Promise<{ state: RegistryState; versions: readonly SchemaVersion[] }> => {
    const state = await registry.state()
    const versions = readable(sharing(state, call.id(0), call.query.get('subject')), call)
    probe.schemaLookedUp(versions.length > 0)
    if (versions.length === 0) throw refused.schemaNotFound(call.id(0))
    return { state, versions }
  }
  const textOf = (version: SchemaVersion, call: Call, state: RegistryState): string => {
    const format = call.query.get('format') ?? ''
    authorizeFormat(version, call, state)
    return format === '' ? version.schema : registry.schemas.of(version, state).formatted(format)
  }
  const alive = (versions: readonly SchemaVersion[], call: Call): readonly SchemaVersion[] =>
    versions.filter(({ isDeleted }) => !isDeleted || call.flag('deleted'))
  return [
    { method: 'GET', path: '/schemas', answer: async call => listSchemas(await registry.state(), call) },
    { method: 'GET', path: '/schemas/types', answer: async () => SCHEMA_TYPES },
    {
      method: 'GET',
      path: '/schemas/ids/:id',
      answer: async call => {
        const { state, versions } = await byId(call)
        const version = versions[0] as SchemaVersion
        const shown = withQualifiedReferences(
          { ...version, schema: textOf(version, call, state) },
          call.query.get('referenceFormat')
        )
        const maxId = call.flag('fetchMaxId') ? { maxId: state.maxId(contextOf(version.subject)) } : {}
        return { ...schemaEntity(shown, call.query.has('subject')), ...maxId }
      }
    },
    {
      method: 'GET',
      path: '/schemas/ids/:id/schema',
      answer: async call => {
        const { state, versions } = await byId(call)
        return { plain: textOf(versions[0] as SchemaVersion, call, state) }
      }
    },
    {
      method: 'GET',
      path: '/schemas/ids/:id/subjects',
      answer: async call => call.page(alive((await byId(call)).versions, call).map(({ subject }) => subject))
    },
    {
      method: 'GET',
      path: '/schemas/ids/:id/versions',
      answer: async call =>
        call.page(alive((await byId(call)).versions, call).map(({ subject, version }) => ({ subject, version })))
    },
    {
      method: 'GET',
      path: '/schemas/guids/:guid',
      answer: async call => {
        const state = await registry.state()
        const [found] = byGuid(state, call.param(0))
        const version = found === undefined ? undefined : readable(state.byId(found.context, found.id), call)[0]
        if (version === undefined) throw refused.schemaNotFound(call.param(0))
        return schemaEntity({ ...version, schema: textOf(version, call, state) }, false)
      }
    },
    {
      method: 'GET',
      path: '/schemas/guids/:guid/ids',
      answer: async call => byGuid(await registry.state(), call.param(0))
    }
  ]
}

/**
 * Versions with an id: of the subject, if it is named, else of its context; a bare subject may be in any context.
 * In order of their subjects, because compaction changes which record comes first.
 */
function sharing(state: RegistryState, id: number, wanted: string | null): readonly SchemaVersion[] {
  const { context, subject } = parseSubject(wanted ?? '')
  const inOrder = (name: string): readonly SchemaVersion[] =>
    state.byId(name, id).toSorted((left, right) => (left.subject < right.subject ? -1 : 1))
  const all = inOrder(context)
  if (subject === '') return all
  const first = (versions: readonly SchemaVersion[], name: string): readonly SchemaVersion[] | null => {
    const own = versions.find(version => version.subject === name)
    return own === undefined ? null : [own, ...versions.filter(version => version !== own)]
  }
  const found = first(all, wanted ?? '')
  if (found !== null || context !== DEFAULT_CONTEXT) return found ?? []
  for (const other of state.contexts.slice(1)) {
    const elsewhere = first(inOrder(other), `${contextPrefix(other)}${subject}`)
    if (elsewhere !== null) return elsewhere
  }
  return all
}

/** A schema that is registered under several subjects may be read through any of them. Throws RegistryRefused. */
function readable(versions: readonly SchemaVersion[], call: Call): readonly SchemaVersion[] {
  const allowed = versions.filter(({ subject }) => call.may('READ', subject))
  if (allowed.length === 0 && versions.length > 0) {
    throw new RegistryRefused(40301, 'the ACLs do not allow READ on any subject of this schema')
  }
  return allowed
}

function byGuid(state: RegistryState, guid: string): { readonly context: string; readonly id: number }[] {
  return state.contexts.flatMap(context => {
    const id = state.idOfGuid(context, guid.toLowerCase())
    return id === undefined ? [] : [{ context, id }]
  })
}

function listSchemas(state: RegistryState, call: Call): Json {
  const subjects = subjectsWithPrefix(state, call.query.get('subjectPrefix') ?? '')
  const versions = subjects
    .filter(subject => call.may('READ', subject))
    .flatMap(subject => {
      const found = state.versions(subject).filter(({ isDeleted }) => !isDeleted || call.flag('deleted'))
      return call.flag('latestOnly') ? found.slice(-1) : found
    })
  return call.page(versions, SCHEMAS_MAX).map(versionEntity)
}

/** In order. A prefix without a context is one of the default context; `:*:` stands for all. */
export function subjectsWithPrefix(state: RegistryState, prefix: string): string[] {
  const wanted = prefix === '' ? { context: DEFAULT_CONTEXT, subject: '' } : parseSubject(prefix)
  const isMeant = (text: string): boolean => {
    const { context, subject } = parseSubject(text)
    return (prefix.startsWith(ALL_CONTEXTS) || context === wanted.context) && subject.startsWith(wanted.subject)
  }
  return [...state.subjectNames].filter(isMeant).toSorted()
}

// Reads subjects, versions and configs through a schema registry's REST API.
import type { SchemaReference } from '../changes/changes.ts'

/** Sends one request to a schema registry's REST API. */
export type Registry = (
  method: 'GET' | 'POST' | 'PUT' | 'DELETE',
  path: string,
  body?: unknown
) => Promise<{ readonly status: number; readonly json: unknown }>

/** A schema version in the format of the registry's REST API. */
export interface SchemaVersion {
  readonly version?: number | undefined
  readonly id?: number | undefined
  readonly schemaType: string
  readonly schema: string
  readonly references: readonly SchemaReference[]
  readonly metadata?: object | undefined
  readonly ruleSet?: object | undefined
  readonly deleted: boolean
}

/** The body of `PUT /config`. */
export type RegistryConfig = Readonly<Record<string, unknown>>

export interface StoredVersion extends SchemaVersion {
  readonly version: number
  readonly id: number
}

export interface Subject {
  readonly config: RegistryConfig
  /** The subject's versions, oldest first, including soft-deleted versions. */
  readonly versions: readonly StoredVersion[]
}

/** The registry omits these fields when they have their defaults. */
type VersionResponse = Omit<StoredVersion, 'schemaType' | 'references'> & Partial<StoredVersion>

const NOT_FOUND = 404

/** The response body; null for HTTP 404. Throws the registry's message for other errors. */
export async function findInRegistry<T>(registry: Registry, ...request: Parameters<Registry>): Promise<T | null> {
  const response = await registry(...request)
  return response.status === NOT_FOUND ? null : registryBody<T>(response)
}

export function registryBody<T>({ status, json }: Awaited<ReturnType<Registry>>): T {
  if (status < 300) return json as T
  throw new Error(`schema registry: ${(json as { message?: string } | null)?.message ?? 'error'} (HTTP ${status})`)
}

/** `/config/NAME`, or `/config` for the name ''. */
export function registryPath(route: 'subjects' | 'config' | 'mode', name: string): string {
  return name === '' ? `/${route}` : `/${route}/${encodeURIComponent(name)}`
}

/** The subjects of all contexts. */
export async function listSubjects(registry: Registry, { deleted }: { readonly deleted: boolean }): Promise<string[]> {
  return registryBody<string[]>(await registry('GET', `/subjects?deleted=${deleted}&subjectPrefix=:*:`))
}

/** The config that is set on a subject or context, or on the registry for the name ''. */
export async function readRegistryConfig(registry: Registry, name: string): Promise<RegistryConfig> {
  const { compatibilityLevel, ...rest } =
    (await findInRegistry<RegistryConfig>(registry, 'GET', registryPath('config', name))) ?? {}
  return { ...(compatibilityLevel !== undefined && { compatibility: compatibilityLevel }), ...rest }
}

/** Reads a subject with all its versions. An unknown subject is returned without versions. */
export async function readSubject(registry: Registry, name: string): Promise<Subject> {
  const path = `${registryPath('subjects', name)}/versions`
  const isContext = /^:\.[^:]*:$/.test(name)
  const versionNumbers = isContext
    ? []
    : ((await findInRegistry<number[]>(registry, 'GET', `${path}?deleted=true`)) ?? [])
  const liveVersions = new Set(versionNumbers.length === 0 ? [] : await findInRegistry<number[]>(registry, 'GET', path))
  const versions: StoredVersion[] = []
  for (const version of versionNumbers) {
    const response = registryBody<VersionResponse>(await registry('GET', `${path}/${version}?deleted=true`))
    const { id, schemaType = 'AVRO', schema, references = [], metadata, ruleSet } = response
    versions.push({
      version,
      id,
      schemaType,
      schema,
      references,
      metadata,
      ruleSet,
      deleted: !liveVersions.has(version)
    })
  }
  return { config: await readRegistryConfig(registry, name), versions }
}

/** Resolves the subject of a schema reference. A name without a `:.context:` prefix inherits that of `referrer`. */
export function referencedSubject(referrer: string, subject: string): string {
  const qualifiedName = subject.startsWith(':.') ? subject : `${/^:\.[^:]*:/.exec(referrer)?.[0] ?? ''}${subject}`
  return qualifiedName.replace(/^:\.:/, '')
}

interface RegistryRequest {
  readonly method: string
  readonly path: string
  readonly query: URLSearchParams
  readonly accept: string
  readonly body: string
}

type RegistryHandler = (request: RegistryRequest) => Promise<{ readonly status: number; readonly text: string }>

/** Returns a Registry that calls the registry's request handler directly, without HTTP. */
export function inProcessRegistry(handle: RegistryHandler): Registry {
  return async (method, target, body) => {
    const [path = '', query] = target.split('?')
    const request = { method, path, query: new URLSearchParams(query), accept: 'application/json' }
    const { status, text } = await handle({ ...request, body: JSON.stringify(body) ?? '' })
    return { status, json: text === '' ? null : JSON.parse(text) }
  }
}

// Reads subjects, versions and configs through a schema registry's REST API.
import type { RegistryConfig, SchemaVersion } from '../spec.ts'
import type { Registry } from '../target.ts'

export interface StoredVersion extends SchemaVersion {
  readonly version: number
  readonly id: number
}

export interface Subject {
  readonly config: RegistryConfig
  /** Oldest first, including soft-deleted ones. */
  readonly versions: readonly StoredVersion[]
}

/** The registry omits these fields when they have their defaults. */
type VersionResponse = Omit<StoredVersion, 'schemaType' | 'references'> & Partial<StoredVersion>

const NOT_FOUND = 404

/** The response body; null for HTTP 404. Throws the registry's message for other errors. */
export async function find<T>(registry: Registry, ...request: Parameters<Registry>): Promise<T | null> {
  const response = await registry(...request)
  return response.status === NOT_FOUND ? null : bodyOf<T>(response)
}

export function bodyOf<T>({ status, json }: Awaited<ReturnType<Registry>>): T {
  if (status < 300) return json as T
  throw new Error(`schema registry: ${(json as { message?: string } | null)?.message ?? 'error'} (HTTP ${status})`)
}

/** `/config/NAME`, or `/config` for the name ''. */
export function pathOf(route: 'subjects' | 'config' | 'mode', name: string): string {
  return name === '' ? `/${route}` : `/${route}/${encodeURIComponent(name)}`
}

/** The subjects of all contexts. */
export async function listSubjects(registry: Registry, { deleted }: { readonly deleted: boolean }): Promise<string[]> {
  return bodyOf<string[]>(await registry('GET', `/subjects?deleted=${deleted}&subjectPrefix=:*:`))
}

/** The config that is set on a subject or context, or on the registry for the name ''. */
export async function readRegistryConfig(registry: Registry, name: string): Promise<RegistryConfig> {
  const { compatibilityLevel, ...rest } = (await find<RegistryConfig>(registry, 'GET', pathOf('config', name))) ?? {}
  return { ...(compatibilityLevel !== undefined && { compatibility: compatibilityLevel }), ...rest }
}

/** An unknown subject has no versions. */
export async function readSubject(registry: Registry, name: string): Promise<Subject> {
  const path = `${pathOf('subjects', name)}/versions`
  const isContext = /^:\.[^:]*:$/.test(name)
  const numbers = isContext ? [] : ((await find<number[]>(registry, 'GET', `${path}?deleted=true`)) ?? [])
  const live = new Set(numbers.length === 0 ? [] : await find<number[]>(registry, 'GET', path))
  const versions: StoredVersion[] = []
  for (const version of numbers) {
    const stored = bodyOf<VersionResponse>(await registry('GET', `${path}/${version}?deleted=true`))
    const { id, schemaType = 'AVRO', schema, references = [], metadata, ruleSet } = stored
    versions.push({ version, id, schemaType, schema, references, metadata, ruleSet, deleted: !live.has(version) })
  }
  return { config: await readRegistryConfig(registry, name), versions }
}

/** A reference without a context is in the context of its referrer. */
export function referencedSubject(referrer: string, subject: string): string {
  const qualified = subject.startsWith(':.') ? subject : `${/^:\.[^:]*:/.exec(referrer)?.[0] ?? ''}${subject}`
  return qualified.replace(/^:\.:/, '')
}

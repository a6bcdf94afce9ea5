// Imports one registry's schemas into another, with their ids, version numbers, soft deletions and configs.
import { isDeepStrictEqual } from 'node:util'
import {
  findInRegistry,
  type Registry,
  readRegistryConfig,
  referencedSubject,
  registerVersion,
  registryBody,
  registryPath,
  type StoredVersion,
  withReferencesFirst
} from '@streambus/admin'
import { type CopyResult, copyResult, errorText } from './copy-result.ts'

const PAGE_SIZE = 200
const CONCURRENT_SUBJECTS = 8

export interface SchemaImport {
  readonly source: Registry
  readonly target: Registry
  readonly isDryRun: boolean
  /** Whether to compare the configs of all subjects, or only of those with new versions. */
  readonly isFull: boolean
}

type Version = StoredVersion & { readonly subject: string }
/** A registry omits the fields that have their defaults. */
type ListedVersion = Pick<Version, 'subject' | 'version' | 'id' | 'schema'> & Partial<Version>

/** Never replaces or hard-deletes a version of the target, because records may refer to its id. */
export async function importSchemas(options: SchemaImport): Promise<CopyResult[]> {
  const { source, target, isDryRun, isFull } = options
  // The target is read first, so that a concurrent import cannot make it newer than the source.
  const existing = await readVersions(target)
  const versions = withReferencesFirst([...(await readVersions(source)).values()].sort((a, b) => a.version - b.version))
  const owners = new Map(Array.from(existing.values(), each => [idOf(each), each]))
  const failures = new Map<string, string>()
  const change = async (subject: string, run: () => Promise<unknown>): Promise<void> => {
    if (isDryRun) return
    // One retry, because a concurrent import may have ended the subject's IMPORT mode.
    await run()
      .catch(run)
      .catch((error: unknown) => failures.set(subject, errorText(error)))
  }
  const changedSubjects = new Set<string>()
  const conflictKeys = new Set<string>()
  for (const version of versions) {
    const { subject } = version
    const copy = existing.get(keyOf(version))
    const conflict =
      referenceConflictOf(version, conflictKeys) ??
      (await conflictOf(target, version, copy ?? owners.get(idOf(version))))
    if (conflict !== null) {
      failures.set(subject, conflict)
      conflictKeys.add(keyOf(version))
    } else if (copy === undefined || (copy.deleted && !version.deleted)) {
      changedSubjects.add(subject)
      await change(subject, () => importVersion(target, version))
    }
  }
  for (const version of deletionsOf(versions, existing)) {
    if (failures.has(version.subject) && existing.has(keyOf(version))) continue
    const path = `${registryPath('subjects', version.subject)}/versions/${version.version}`
    await change(version.subject, () => findInRegistry(target, 'DELETE', path))
  }
  const subjects = new Set(versions.map(({ subject }) => subject))
  const scopes = new Set([...(isFull ? subjects : changedSubjects)].flatMap(subject => [contextOf(subject), subject]))
  // Skip the config of a context (or of the registry) in which the target has subjects of its own: it would apply to
  // those too.
  for (const { subject } of existing.values()) if (!subjects.has(subject)) scopes.delete(contextOf(subject))
  const queue = scopes.values()
  const copyConfigs = async (): Promise<void> => {
    for (const scope of queue) await change(scope, () => copyConfig(options, scope))
  }
  await Promise.all(Array.from({ length: CONCURRENT_SUBJECTS }, copyConfigs))
  const copied = versions.filter(({ subject }) => !failures.has(subject))
  return [
    copyResult(
      'schema',
      '',
      'copied',
      `subjects: ${new Set(copied.map(({ subject }) => subject)).size}, versions: ${copied.length}`
    ),
    ...Array.from(failures, ([scope, reason]) => ({
      isConflict: conflictKeys.size > 0,
      ...copyResult(
        'schema',
        '',
        'failed',
        `cannot copy ${scope === '' ? "the registry's config" : `subject ${scope}`}: ${reason}`
      )
    }))
  ]
}

/** Uses one request, so that no failover can leave the subject in IMPORT mode, which rejects producers' schemas. */
async function importVersion(target: Registry, version: Version): Promise<void> {
  const body = { ...contentOf(version), id: version.id, version: version.version }
  const response = await target('POST', `${registryPath('subjects', version.subject)}/versions?import=true`, body)
  // The leader of `_schemas` may run an earlier release, which ignores the parameter and rejects the id.
  if (response.status === 422) await registerVersion(target, version.subject, version)
  else registryBody(response)
}

/**
 * The versions to soft-delete, each before those that it references. They include the target's versions that the source
 * has hard-deleted, but not those above the source's latest, which a client may have registered at the target.
 */
function deletionsOf(versions: readonly Version[], existing: ReadonlyMap<string, Version>): Version[] {
  const keys = new Set(versions.map(keyOf))
  const latest = new Map(versions.map(({ subject, version }) => [subject, version]))
  const removed = [...existing.values()].filter(
    each => !keys.has(keyOf(each)) && each.version < (latest.get(each.subject) ?? 0)
  )
  const deletions = [...removed, ...versions.filter(({ deleted }) => deleted)].filter(
    each => existing.get(keyOf(each))?.deleted !== true
  )
  return withReferencesFirst(deletions.sort((a, b) => a.version - b.version)).reverse()
}

/** A reference names a version number, so in the target it would resolve to the conflicting schema. */
function referenceConflictOf({ subject, references }: Version, conflictKeys: ReadonlySet<string>): string | null {
  const reference = references.find(each =>
    conflictKeys.has(keyOf({ ...each, subject: referencedSubject(subject, each.subject) }))
  )
  return reference ? `it references version ${reference.version} of ${reference.subject}, which is not copied` : null
}

/** Why `version` cannot be imported, given the target's version with the same number or else the same id. */
async function conflictOf(target: Registry, version: Version, local: Version | undefined): Promise<string | null> {
  if (local === undefined) return null
  const path = `${registryPath('subjects', local.subject)}/versions/${local.version}`
  const remedy =
    `delete version ${local.version} of ${local.subject} permanently in this cluster, if no record needs it: ` +
    `send DELETE ${path} and DELETE ${path}?permanent=true to its schema registry`
  if (local.id !== version.id)
    return `version ${version.version} has id ${version.id} at the source and id ${local.id} here; ${remedy}`
  if (isDeepStrictEqual(contentOf(local), contentOf(version))) return null
  // Only the registry knows whether two texts are the same schema.
  const response = await target('POST', `${registryPath('subjects', local.subject)}?deleted=true`, contentOf(version))
  const isSame =
    response.status !== 404 && response.status !== 422 && registryBody<Version>(response).schema === local.schema
  return isSame ? null : `id ${version.id} belongs to another schema here; ${remedy}`
}

async function copyConfig({ source, target }: SchemaImport, scope: string): Promise<void> {
  // An interrupted `registerVersion` leaves its subject in IMPORT mode.
  const modePath = registryPath('mode', scope)
  if (
    scope !== contextOf(scope) &&
    (await findInRegistry<{ mode: string }>(target, 'GET', modePath))?.mode === 'IMPORT'
  )
    await findInRegistry(target, 'DELETE', modePath)
  const [wanted, current] = await Promise.all([readRegistryConfig(source, scope), readRegistryConfig(target, scope)])
  const keys = Object.keys({ ...wanted, ...current })
  if (keys.every(key => isDeepStrictEqual(wanted[key] ?? false, current[key] ?? false))) return
  const path = registryPath('config', scope)
  if (Object.keys(wanted).length === 0) await findInRegistry(target, 'DELETE', path)
  else registryBody(await target('PUT', path, Object.fromEntries(keys.map(key => [key, wanted[key] ?? null]))))
}

/** All versions by `keyOf`, including soft-deleted ones. */
async function readVersions(registry: Registry): Promise<Map<string, Version>> {
  const all = await listVersions(registry, true)
  // Older registries do not mark deleted versions.
  const live = [...all.values()].some(({ deleted }) => deleted === undefined)
    ? await listVersions(registry, false)
    : all
  return new Map(
    Array.from(all, ([key, each]) => [key, { schemaType: 'AVRO', references: [], deleted: !live.has(key), ...each }])
  )
}

async function listVersions(
  registry: Registry,
  withDeleted: boolean,
  prefix = ':*:'
): Promise<Map<string, ListedVersion>> {
  const versions = new Map<string, ListedVersion>()
  // The loop ends with a page that adds nothing, because a registry may lower or ignore the limit.
  for (let offset = 0, count = -1; versions.size > count;) {
    count = versions.size
    const query = `deleted=${withDeleted}&subjectPrefix=${prefix}&offset=${offset}&limit=${PAGE_SIZE}`
    const page = registryBody<ListedVersion[]>(await registry('GET', `/schemas?${query}`))
    for (const version of page) versions.set(keyOf(version), version)
    offset += page.length
  }
  // A registry without contexts treats the wildcard as a literal prefix and finds nothing, so retry without it.
  return versions.size === 0 && prefix !== '' ? listVersions(registry, withDeleted, '') : versions
}

function contentOf({ schemaType, schema, references, metadata, ruleSet }: Version): object {
  return { schemaType, schema, references, metadata, ruleSet }
}

/** The prefix of a subject's context, such as `:.staging:`; '' for the default context. */
function contextOf(subject: string): string {
  return /^:\.[^:]*:/.exec(subject)?.[0] ?? ''
}

function keyOf({ subject, version }: Pick<Version, 'subject' | 'version'>): string {
  return `${version} ${subject}`
}

function idOf({ subject, id }: Version): string {
  return `${id} ${contextOf(subject)}`
}

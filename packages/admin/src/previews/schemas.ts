// Plans changes in the schema registry, through its REST API.
import { CLUSTER_NAME, type Operation } from '../acl/rule.ts'
import { type ChangeOf, ChangeRejected, type Plan } from '../changes/changes.ts'
import { type Registry, registryPath, type StoredVersion } from '../requests/schemas.ts'
import { authorizationError, type TaskContext } from './context.ts'

const NOT_FOUND = 404
/** What each compatibility level guarantees. */
const LEVEL_GUARANTEES: ReadonlyMap<string, readonly string[]> = new Map([
  ['NONE', []],
  ['BACKWARD', ['backward']],
  ['BACKWARD_TRANSITIVE', ['backward', 'transitive']],
  ['FORWARD', ['forward']],
  ['FORWARD_TRANSITIVE', ['forward', 'transitive']],
  ['FULL', ['backward', 'forward']],
  ['FULL_TRANSITIVE', ['backward', 'forward', 'transitive']]
])

type RegistryResult = Awaited<ReturnType<Registry>>

export async function planRegisterSchema(context: TaskContext, change: ChangeOf<'register-schema'>): Promise<Plan> {
  const { subject, schemaType, schema, references } = change
  await requireWritable(context, 'WRITE', subject)
  const path = registryPath('subjects', subject)
  const body = { schemaType, schema, references }
  const check = bodyOf<{ is_compatible: boolean; messages?: readonly string[] }>(
    await context.registry('POST', `/compatibility${path}/versions?verbose=true`, body)
  )
  if (!check.is_compatible) throw new ChangeRejected(`The schema is rejected: ${check.messages?.join('; ')}`)
  const existingVersion = bodyIfFound<StoredVersion>(await context.registry('POST', path, body))
  if (existingVersion !== null)
    throw new ChangeRejected(`Nothing would change: this schema is already version ${existingVersion.version}.`)
  const versions = bodyIfFound<number[]>(await context.registry('GET', `${path}/versions`)) ?? []
  const latestVersion = versions.at(-1)
  const isUnchecked = latestVersion !== undefined && (await visibleLevel(context, subject)) === 'NONE'
  return {
    change,
    differences: [
      {
        name: subject,
        before: latestVersion === undefined ? null : `version ${latestVersion}`,
        after: `new ${schemaType} version`
      }
    ],
    warnings: isUnchecked
      ? ['The compatibility level is NONE: consumers may fail to read records of this version.']
      : [],
    basis: versions,
    async apply() {
      const { version, id } = bodyOf<StoredVersion>(await context.registry('POST', `${path}/versions`, body))
      return `Registered version ${version} of ${subject} with id ${id}.`
    }
  }
}

export async function planCompatibility(context: TaskContext, change: ChangeOf<'set-compatibility'>): Promise<Plan> {
  const { subject, level } = change
  await requireWritable(context, 'ALTER_CONFIGS', subject)
  if (level === null ? subject === null : !LEVEL_GUARANTEES.has(level)) {
    throw new ChangeRejected(`The compatibility level must be one of ${[...LEVEL_GUARANTEES.keys()].join(', ')}.`)
  }
  const path = registryPath('config', subject ?? '')
  const configuredLevel = bodyIfFound<Config>(await context.registry('GET', path))?.compatibilityLevel ?? null
  if (configuredLevel === level) throw new ChangeRejected('Nothing would change: this level is already set.')
  const oldLevel = configuredLevel ?? (await visibleLevel(context, subject))
  const newLevel = level ?? (await visibleLevel(context, null))
  const guarantees = (name: string | null): readonly string[] => LEVEL_GUARANTEES.get(name ?? '') ?? []
  const lostGuarantees = guarantees(oldLevel).filter(each => !guarantees(newLevel).includes(each))
  const warnings =
    lostGuarantees.length === 0
      ? []
      : [`New versions may no longer be checked for ${lostGuarantees.join(' or ')} compatibility.`]
  if (subject === null) warnings.push('The default applies to every subject without a level of its own.')
  if (level === null)
    warnings.push('This removes the whole configuration of the subject, including any alias and rules.')
  const levelText = (name: string | null, isOverride: boolean): string =>
    `${name ?? ''}${isOverride ? '' : ' (default)'}`.trim()
  return {
    change,
    differences: [
      {
        name: subject ?? 'Default level',
        before: levelText(oldLevel, configuredLevel !== null),
        after: levelText(newLevel, level !== null)
      }
    ],
    warnings,
    async apply() {
      const response =
        level === null ? context.registry('DELETE', path) : context.registry('PUT', path, { compatibility: level })
      bodyOf(await response)
      return `Set the compatibility level of ${subject ?? 'the registry'} to ${level ?? 'the default'}.`
    }
  }
}

export async function planDeleteSchema(context: TaskContext, change: ChangeOf<'delete-schema'>): Promise<Plan> {
  const { subject, version } = change
  await requireWritable(context, 'DELETE', subject)
  const path = registryPath('subjects', subject)
  const allVersions = bodyOf<number[]>(await context.registry('GET', `${path}/versions`))
  if (version !== null && !allVersions.includes(version)) {
    throw new ChangeRejected(`Subject ${subject} has no version ${version}.`, NOT_FOUND)
  }
  const versions = version === null ? allVersions : [version]
  if (context.isPreview) await requireUnreferenced(context, change, versions)
  return {
    change,
    differences: versions.map(each => ({ name: subject, before: `version ${each}`, after: null })),
    warnings: [
      'This is a soft delete: consumers can still fetch the schemas by id, but producers that look them up by subject will fail.'
    ],
    ...(version === null && { confirmation: subject }),
    basis: allVersions,
    async apply() {
      bodyOf(await context.registry('DELETE', version === null ? path : `${path}/versions/${version}`))
      return `Deleted ${version === null ? 'all versions' : `version ${version}`} of ${subject}.`
    }
  }
}

/** Throws ChangeRejected if one of `versions` is referenced by a schema that would remain after the deletion. */
async function requireUnreferenced(
  { registry }: TaskContext,
  { subject, version }: ChangeOf<'delete-schema'>,
  versions: readonly number[]
): Promise<void> {
  const get = async <T>(each: number, suffix = ''): Promise<T> =>
    bodyOf<T>(await registry('GET', `${registryPath('subjects', subject)}/versions/${each}${suffix}`))
  const referrers = new Set<number>()
  for (const each of versions) for (const id of await get<number[]>(each, '/referencedby')) referrers.add(id)
  if (version === null && referrers.size > 0)
    for (const each of versions) referrers.delete((await get<StoredVersion>(each)).id)
  if (referrers.size > 0) {
    throw new ChangeRejected(`Other schemas reference ${subject}. Delete them first: id ${[...referrers].join(', ')}.`)
  }
}

/**
 * Checks the caller's permission, and that the schema registry's mode is not read-only. The mode check is skipped if
 * the caller may not read the mode; the registry enforces it in any case.
 */
async function requireWritable(context: TaskContext, operation: Operation, subject: string | null): Promise<void> {
  const unqualifiedSubject = subject?.replace(/^:\.[^:]*:/, '') ?? ''
  const [type, name] =
    unqualifiedSubject === '' ? (['CLUSTER', CLUSTER_NAME] as const) : (['SUBJECT', unqualifiedSubject] as const)
  if (!context.isAllowedOverHttp(operation, type, name))
    throw authorizationError(context.principal, operation, type, name)
  const path = registryPath('mode', subject ?? '')
  const { mode = '' } = (await context.registry('GET', `${path}?defaultToGlobal=true`)).json as { mode?: string }
  if (mode.startsWith('READONLY')) throw new ChangeRejected(`The mode of ${subject ?? 'the registry'} is ${mode}.`)
}

interface Config {
  readonly compatibilityLevel?: string
}

/** The effective compatibility level; null if the caller may not describe it. */
async function visibleLevel({ registry }: TaskContext, subject: string | null): Promise<string | null> {
  const result = await registry('GET', `${registryPath('config', subject ?? '')}?defaultToGlobal=true`)
  return result.status === 403 ? null : (bodyOf<Config>(result).compatibilityLevel ?? null)
}

function bodyIfFound<T>(result: RegistryResult): T | null {
  return result.status === NOT_FOUND ? null : bodyOf<T>(result)
}

function bodyOf<T>({ status, json: body }: RegistryResult): T {
  if (status < 400) return body as T
  const { message = `status ${status}` } = body as { readonly message?: string }
  throw new ChangeRejected(`Schema registry: ${message}`, status === 409 ? 422 : status)
}

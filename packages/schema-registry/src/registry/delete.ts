// Removes versions: soft deletes, after which schema ids still resolve, and hard deletes, also on entering IMPORT mode.
import { errors, type RegistryError } from '../errors.ts'
import { type Mode, type RegistryRecord, tombstoneOf, type WritePlan } from '../log/records.ts'
import type { RegistryState, SchemaVersion } from '../state.ts'
import { contextOf, contextPrefix, GLOBAL_CONTEXT, parseSubject } from '../subject-name.ts'
import { effectiveMode, readOnlyError } from './settings.ts'

type RemovalKind = 'soft-version' | 'soft-subject' | 'hard-version' | 'hard-subject' | 'purge'

interface RemovalTarget extends SchemaVersion {
  readonly isReadOnly: boolean
  readonly referrers: readonly SchemaVersion[]
}

interface RemovalCheck {
  readonly blocks: readonly RemovalKind[]
  readonly isPresent: (target: RemovalTarget) => boolean
  readonly error: (target: RemovalTarget) => RegistryError
}

const isLive = ({ isDeleted }: SchemaVersion): boolean => !isDeleted
const isDeleted = (version: SchemaVersion): boolean => !isLive(version)
const externalReferrers = ({ referrers, subject }: RemovalTarget) =>
  referrers.filter(referrer => referrer.subject !== subject)
const referencedError = ({ subject, version }: RemovalTarget): RegistryError => errors.referenceExists(subject, version)

/**
 * The conditions that block a removal; the client gets the first error. A referrer is a version that references the one
 * being removed. A soft-deleted referrer can be restored, so it blocks a hard delete. Referrers in a subject that is
 * being deleted do not block it.
 */
const REMOVAL_CHECKS: readonly RemovalCheck[] = [
  {
    blocks: ['soft-version'],
    isPresent: isDeleted,
    error: target => errors.versionSoftDeleted(target.subject, target.version)
  },
  { blocks: ['soft-subject'], isPresent: isDeleted, error: target => errors.subjectSoftDeleted(target.subject) },
  {
    blocks: ['purge'],
    isPresent: isLive,
    error: () => errors.notPermitted('live subjects could collide with an import; delete them, or add ?force=true')
  },
  {
    blocks: ['soft-version', 'soft-subject', 'hard-version', 'hard-subject'],
    isPresent: target => target.isReadOnly,
    error: target => readOnlyError(target.subject)
  },
  { blocks: ['soft-version'], isPresent: target => target.referrers.some(isLive), error: referencedError },
  { blocks: ['soft-subject'], isPresent: target => externalReferrers(target).some(isLive), error: referencedError },
  { blocks: ['hard-version', 'purge'], isPresent: target => target.referrers.length > 0, error: referencedError },
  { blocks: ['hard-subject'], isPresent: target => externalReferrers(target).length > 0, error: referencedError },
  {
    blocks: ['hard-version'],
    isPresent: isLive,
    error: target => errors.versionNotSoftDeleted(target.subject, target.version)
  },
  { blocks: ['hard-subject'], isPresent: isLive, error: target => errors.subjectNotSoftDeleted(target.subject) }
]

/** Throws RegistryError if any of the versions may not be removed. */
function checkRemoval(state: RegistryState, removal: RemovalKind, versions: readonly SchemaVersion[]): void {
  const checks = REMOVAL_CHECKS.filter(({ blocks }) => blocks.includes(removal))
  for (const version of versions) {
    const isReadOnly = effectiveMode(state, version.subject).startsWith('READONLY')
    const target = { ...version, isReadOnly, referrers: state.referrers(version.subject, version.version) }
    const failedCheck = checks.find(({ isPresent }) => isPresent(target))
    if (failedCheck !== undefined) throw failedCheck.error(target)
  }
}

/** Plans the soft or hard delete of a subject. The result lists the deleted versions. */
export function deleteSubject(
  state: RegistryState,
  subject: string,
  isPermanent: boolean
): WritePlan<readonly number[]> {
  const allVersions = state.versions(subject)
  const versions = isPermanent || !allVersions.some(isLive) ? allVersions : allVersions.filter(isLive)
  const last = versions.at(-1)
  if (last === undefined) throw errors.subjectNotFound(subject)
  checkRemoval(state, isPermanent ? 'hard-subject' : 'soft-subject', versions)
  return {
    records: isPermanent
      ? hardDelete(state, subject, versions)
      : [{ kind: 'delete-subject', subject, version: last.version }],
    result: versions.map(({ version }) => version)
  }
}

export function deleteVersion(
  state: RegistryState,
  subject: string,
  { version: requestedVersion, isPermanent }: { readonly version: number; readonly isPermanent: boolean }
): WritePlan<number> {
  const schemaVersion = state.resolveVersion(subject, requestedVersion)
  if (schemaVersion === undefined)
    throw state.hasSubject(subject, true) ? errors.versionNotFound(requestedVersion) : errors.subjectNotFound(subject)
  checkRemoval(state, isPermanent ? 'hard-version' : 'soft-version', [schemaVersion])
  const { version } = schemaVersion
  const softDelete: RegistryRecord = { kind: 'schema', subject, version, value: { ...schemaVersion, isDeleted: true } }
  return { records: isPermanent ? hardDelete(state, subject, [schemaVersion]) : [softDelete], result: version }
}

export function deleteContext(state: RegistryState, context: string): WritePlan<null> {
  if (state.hasSubject(contextPrefix(context), true)) throw errors.contextNotEmpty(contextPrefix(context))
  return { records: [{ kind: 'context', context, exists: false }], result: null }
}

/**
 * Plans a mode change. Unless forced, entering IMPORT mode hard-deletes the soft-deleted versions of the subject or
 * context, and fails if it has other versions, because imported ids and versions could collide with them.
 */
export function updateMode(
  state: RegistryState,
  subject: string | null,
  { mode, isForced }: { readonly mode: Mode | null; readonly isForced: boolean }
): WritePlan<null> {
  const entersImport = mode === 'IMPORT' && effectiveMode(state, subject) !== mode
  const purgeRecords = entersImport && !isForced ? purge(state, subject) : []
  return { records: [...purgeRecords, { kind: 'mode', subject, value: mode }], result: null }
}

/** Returns the records that hard-delete all versions of a subject, a context, or the default context (null). */
function purge(state: RegistryState, scope: string | null): RegistryRecord[] {
  const name = scope ?? ''
  const isContext = parseSubject(name).subject === ''
  const subjects = isContext
    ? [...state.subjectNames].filter(subjectName => contextOf(subjectName) === contextOf(name))
    : [name]
  const versions = subjects.flatMap(subject => state.versions(subject))
  // The global context has no subjects of its own, but its mode applies to the subjects of all contexts.
  const affectedSubjects = isContext && contextOf(name) === GLOBAL_CONTEXT ? [...state.subjectNames] : subjects
  checkRemoval(state, 'purge', [
    ...affectedSubjects.flatMap(subject => state.versions(subject).filter(isLive)),
    ...versions
  ])
  return [...versions.map(tombstoneOf), { kind: 'clear-subject', subject: scope }]
}

/** Returns tombstones for the versions, and for the subject's mode and config if no version remains. */
function hardDelete(state: RegistryState, subject: string, versions: readonly SchemaVersion[]): RegistryRecord[] {
  const isLast = versions.length === state.versions(subject).length
  const settings = (['mode', 'config'] as const).filter(kind => isLast && state[kind](subject) !== undefined)
  return [...versions.toReversed().map(tombstoneOf), ...settings.map(kind => ({ kind, subject, value: null }))]
}

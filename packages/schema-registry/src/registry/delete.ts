// Soft deletes, after which ids still resolve, and hard deletes. A referenced version cannot be deleted.

import { errors } from '../errors.ts'
import type { RegistryRecord } from '../log/records.ts'
import type { RegistryState } from '../state.ts'
import { contextPrefix } from '../subject-name.ts'
import type { Decision } from './decision.ts'
import { rejectIfReadOnly } from './settings.ts'

/** The result lists the deleted versions. */
export function deleteSubject(
  state: RegistryState,
  subject: string,
  isPermanent: boolean
): Decision<readonly number[]> {
  if (!state.hasSubject(subject, true)) throw errors.subjectNotFound(subject)
  if (!isPermanent && !state.hasSubject(subject, false)) throw errors.subjectSoftDeleted(subject)
  rejectIfReadOnly(state, subject)
  const versions = state.versions(subject).filter(({ isDeleted }) => isPermanent || !isDeleted)
  for (const { version, isDeleted } of versions) {
    // References within the subject do not block the delete, because all its versions are deleted together.
    if (isReferredTo(state, { subject, version }, { isPermanent, except: subject }))
      throw errors.referenceExists(subject, version)
    if (isPermanent && !isDeleted) throw errors.subjectNotSoftDeleted(subject)
  }
  const numbers = versions.map(({ version }) => version)
  if (!isPermanent)
    return { records: [{ kind: 'delete-subject', subject, version: numbers.at(-1) ?? 0 }], answer: numbers }
  const gone = numbers
    .toReversed()
    .map((version): RegistryRecord => ({ kind: 'schema', subject, version, value: null }))
  return { records: [...gone, ...settingsOf(state, subject)], answer: numbers }
}

export function deleteVersion(
  state: RegistryState,
  subject: string,
  { version: wanted, isPermanent }: { readonly version: number; readonly isPermanent: boolean }
): Decision<number> {
  const found = wanted === -1 ? state.latest(subject) : state.version(subject, wanted)
  if (found === undefined)
    throw state.hasSubject(subject, true) ? errors.versionNotFound(wanted) : errors.subjectNotFound(subject)
  const { version, isDeleted } = found
  if (!isPermanent && isDeleted) throw errors.versionSoftDeleted(subject, version)
  rejectIfReadOnly(state, subject)
  if (isReferredTo(state, found, { isPermanent, except: null })) throw errors.referenceExists(subject, version)
  if (!isPermanent)
    return { records: [{ kind: 'schema', subject, version, value: { ...found, isDeleted: true } }], answer: version }
  if (!isDeleted) throw errors.versionNotSoftDeleted(subject, version)
  const isLast = state.versions(subject).length === 1
  const gone: RegistryRecord = { kind: 'schema', subject, version, value: null }
  return { records: [gone, ...(isLast ? settingsOf(state, subject) : [])], answer: version }
}

export function deleteContext(state: RegistryState, context: string): Decision<null> {
  if (state.hasSubject(contextPrefix(context), true)) throw errors.contextNotEmpty(contextPrefix(context))
  return { records: [{ kind: 'context', context, isThere: false }], answer: null }
}

/** Soft-deleted schemas can be restored, so their references block a hard delete. */
function isReferredTo(
  state: RegistryState,
  { subject, version }: { readonly subject: string; readonly version: number },
  { isPermanent, except }: { readonly isPermanent: boolean; readonly except: string | null }
): boolean {
  return state.referrers(subject, version).some(other => (isPermanent || !other.isDeleted) && other.subject !== except)
}

/** Tombstones for the mode and config of a hard-deleted subject. */
function settingsOf(state: RegistryState, subject: string): RegistryRecord[] {
  return [
    ...(state.mode(subject) === undefined ? [] : [{ kind: 'mode', subject, value: null } as const]),
    ...(state.config(subject) === undefined ? [] : [{ kind: 'config', subject, value: null } as const])
  ]
}

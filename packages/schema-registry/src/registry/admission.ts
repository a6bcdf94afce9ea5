// The conditions under which a schema that a subject does not have yet becomes its next version.
import { errors, type RegistryError } from '../errors.ts'
import type { Mode } from '../log/records.ts'
import type { SchemaVersion } from '../state.ts'
import { readOnly } from './settings.ts'

/** Records carry the id as a signed 32-bit integer. */
const ID_MAX = 2 ** 31 - 1

/** The version that a registration would store. */
export interface Proposal {
  readonly subject: string
  readonly mode: Mode
  readonly id: number
  readonly isIdExplicit: boolean
  /** A version that has the id and a different schema. */
  readonly idOwner: SchemaVersion | undefined
  readonly version: number
  readonly nextVersion: number
  /** Runs the compatibility check, which is costly. */
  readonly problems: () => readonly string[]
}

/** The first objection is the response. */
const OBJECTIONS: readonly ((proposal: Proposal) => RegistryError | false)[] = [
  ({ subject, mode }) => mode.startsWith('READONLY') && readOnly(subject),
  ({ subject, mode, isIdExplicit }) =>
    isIdExplicit && mode !== 'IMPORT' && errors.notPermitted(`an explicit id requires IMPORT mode on '${subject}'`),
  ({ subject, mode, isIdExplicit }) =>
    !isIdExplicit &&
    mode === 'IMPORT' &&
    errors.notPermitted(`'${subject}' is in IMPORT mode, which requires an explicit id`),
  ({ subject, problems }) => {
    const found = problems()
    return found.length > 0 && errors.incompatible(subject, found)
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

/** Throws RegistryError. */
export function admit(proposal: Proposal): void {
  for (const objectionTo of OBJECTIONS) {
    const error = objectionTo(proposal)
    if (error !== false) throw error
  }
}

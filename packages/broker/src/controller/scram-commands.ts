// Sets and deletes SCRAM credentials, with one controller command per request.

import type { MetadataRecord } from '../metadata/records.ts'
import {
  ITERATIONS_MAX,
  ITERATIONS_MIN,
  type ScramCredential,
  type ScramMechanism
} from '../security/sasl/scram-credential.ts'
import { apiError } from './command-queue.ts'
import type { ApiError, Commands } from './controller.ts'

export interface ScramChange {
  readonly user: string
  /** Null if the request names an unknown mechanism. */
  readonly mechanism: ScramMechanism | null
  /** The new credential, or null to delete the existing one. */
  readonly credential: ScramCredential | null
}

/** Returns errors by user. If one of a user's changes is rejected, none of them is applied. */
export function alterScramUsers(
  controller: Commands,
  changes: readonly ScramChange[]
): Promise<ReadonlyMap<string, ApiError>> {
  return controller.execute(
    'alter_scram_users',
    () => {
      const results = new Map<string, ApiError>()
      const seenKeys = new Set<string>()
      for (const change of changes) {
        const { user, mechanism } = change
        const key = `${mechanism} ${user}`
        const rejection = seenKeys.has(key)
          ? apiError('DUPLICATE_RESOURCE', 'the request has more than one change for this user and mechanism')
          : problemOf(controller, change)
        seenKeys.add(key)
        if (rejection !== null && !results.has(user)) results.set(user, rejection)
      }
      const records = changes.filter(({ user }) => !results.has(user)).map(recordOf)
      return { records, respond: () => results }
    },
    rejection => new Map(changes.map(({ user }) => [user, rejection]))
  )
}

function problemOf({ image }: Commands, { user, mechanism, credential }: ScramChange): ApiError | null {
  if (user === '') return apiError('UNACCEPTABLE_CREDENTIAL', 'a SCRAM credential needs a username')
  if (mechanism === null) return apiError('UNSUPPORTED_SASL_MECHANISM', 'use SCRAM-SHA-256 or SCRAM-SHA-512')
  if (credential === null) {
    const exists = image.scramUsers.find(user, mechanism) !== undefined
    return exists ? null : apiError('RESOURCE_NOT_FOUND', `the user has no ${mechanism} credential`)
  }
  if (credential.iterations >= ITERATIONS_MIN && credential.iterations <= ITERATIONS_MAX) return null
  return apiError('UNACCEPTABLE_CREDENTIAL', `the iteration count must be from ${ITERATIONS_MIN} to ${ITERATIONS_MAX}`)
}

function recordOf({ user, mechanism, credential }: ScramChange): MetadataRecord {
  return { type: 'scram-user', user, mechanism: mechanism as ScramMechanism, credential }
}

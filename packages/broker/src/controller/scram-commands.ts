// Sets and deletes SCRAM credentials, with one controller command per request.
import { Errors } from '@streambus/protocol'
import type { MetadataRecord } from '../metadata/records.ts'
import {
  ITERATIONS_MAX,
  ITERATIONS_MIN,
  type ScramCredential,
  type ScramMechanism
} from '../security/sasl/scram-credential.ts'
import type { Commands, Refusal } from './controller.ts'

export interface ScramChange {
  readonly user: string
  /** Null: the request names an unknown mechanism. */
  readonly mechanism: ScramMechanism | null
  /** Null deletes the credential. */
  readonly credential: ScramCredential | null
}

/** Returns errors by user. If one of a user's changes is rejected, none of them is applied. */
export function alterScramUsers(
  controller: Commands,
  changes: readonly ScramChange[]
): Promise<ReadonlyMap<string, Refusal>> {
  return controller.execute(
    'alter_scram_users',
    () => {
      const results = new Map<string, Refusal>()
      const seen = new Set<string>()
      for (const change of changes) {
        const { user, mechanism } = change
        const key = `${mechanism} ${user}`
        const refusal = seen.has(key)
          ? refuse('DUPLICATE_RESOURCE', 'A user credential cannot be altered twice in the same request')
          : problemOf(controller, change)
        seen.add(key)
        if (refusal !== null && !results.has(user)) results.set(user, refusal)
      }
      const records = changes.filter(({ user }) => !results.has(user)).map(recordOf)
      return { records, respond: () => results }
    },
    refusal => new Map(changes.map(({ user }) => [user, refusal]))
  )
}

function problemOf({ image }: Commands, { user, mechanism, credential }: ScramChange): Refusal | null {
  if (user === '') return refuse('UNACCEPTABLE_CREDENTIAL', 'Username must not be empty')
  if (mechanism === null) return refuse('UNSUPPORTED_SASL_MECHANISM', 'Unknown SCRAM mechanism')
  if (credential === null) {
    const exists = image.scramUsers.find(user, mechanism) !== undefined
    return exists ? null : refuse('RESOURCE_NOT_FOUND', 'Attempt to delete a user credential that does not exist')
  }
  if (credential.iterations < ITERATIONS_MIN) return refuse('UNACCEPTABLE_CREDENTIAL', 'Too few iterations')
  return credential.iterations > ITERATIONS_MAX ? refuse('UNACCEPTABLE_CREDENTIAL', 'Too many iterations') : null
}

function recordOf({ user, mechanism, credential }: ScramChange): MetadataRecord {
  return { type: 'scram-user', user, mechanism: mechanism as ScramMechanism, credential }
}

function refuse(error: keyof typeof Errors, errorMessage: string): Refusal {
  return { errorCode: Errors[error].code, errorMessage }
}

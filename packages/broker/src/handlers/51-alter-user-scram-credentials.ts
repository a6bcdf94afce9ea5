// Handles AlterUserScramCredentials v0 (KIP-554): sets and deletes the passwords of users.
import {
  type AlterUserScramCredentialsRequest,
  type AlterUserScramCredentialsResponse,
  alterUserScramCredentialsApi,
  Errors
} from '@streambus/protocol'
import type { Commands } from '../controller/controller.ts'
import { alterScramUsers, type ScramChange } from '../controller/scram-commands.ts'
import { CLUSTER_NAME } from '../security/acl/terms.ts'
import { credentialOf, SCRAM_CODES } from '../security/sasl/scram-credential.ts'
import type { Handler } from './handler.ts'

export function alterUserScramCredentialsHandler({
  controller
}: {
  readonly controller: Commands
}): Handler<AlterUserScramCredentialsRequest, AlterUserScramCredentialsResponse> {
  return {
    api: alterUserScramCredentialsApi,
    async handle(request, { access }) {
      const changes = changesOf(request)
      const users = [...new Set(changes.map(({ user }) => user))]
      if (!access.isAllowed('ALTER', 'CLUSTER', CLUSTER_NAME)) {
        const { code: errorCode, message: errorMessage } = Errors.CLUSTER_AUTHORIZATION_FAILED
        return { results: users.map(user => ({ user, errorCode, errorMessage })) }
      }
      const errors = await alterScramUsers(controller, changes)
      return {
        results: users.map(user => {
          const { errorCode, errorMessage } = errors.get(user) ?? { errorCode: Errors.NONE.code, errorMessage: '' }
          return { user, errorCode, errorMessage: errorCode === Errors.NONE.code ? null : errorMessage }
        })
      }
    }
  }
}

function changesOf({ deletions, upsertions }: AlterUserScramCredentialsRequest): readonly ScramChange[] {
  const deleted = deletions.map(({ name: user, mechanism }): ScramChange => {
    return { user, mechanism: SCRAM_CODES.get(mechanism) ?? null, credential: null }
  })
  const set = upsertions.map(({ name: user, mechanism: code, iterations, salt, saltedPassword }): ScramChange => {
    const mechanism = SCRAM_CODES.get(code) ?? null
    const credential = credentialOf(mechanism ?? 'SCRAM-SHA-256', { saltedPassword, salt, iterations })
    return { user, mechanism, credential }
  })
  return [...deleted, ...set]
}

// Handles AlterUserScramCredentials v0 (KIP-554): sets and deletes the passwords of users.

import { CLUSTER_NAME } from '@streambus/admin/acl'
import { type AlterUserScramCredentialsRequest, alterUserScramCredentialsApi } from '@streambus/protocol'
import { alterScramUsers, type ScramChange } from '../controller/scram-commands.ts'
import { credentialOf, SCRAM_CODES } from '../security/sasl/scram-credential.ts'
import { NO_ERROR, resultFields, standardError } from './errors.ts'
import { type HandlerOf, handler } from './handler.ts'
import type { Services } from './services.ts'

export function alterUserScramCredentialsHandler({
  controller
}: Services<'controller'>): HandlerOf<typeof alterUserScramCredentialsApi> {
  return handler(alterUserScramCredentialsApi, async (request, { access }) => {
    const changes = changesOf(request)
    const users = [...new Set(changes.map(({ user }) => user))]
    if (!access.isAllowed('ALTER', 'CLUSTER', CLUSTER_NAME)) {
      return { results: users.map(user => ({ user, ...standardError('CLUSTER_AUTHORIZATION_FAILED') })) }
    }
    const errors = await alterScramUsers(controller, changes)
    return { results: users.map(user => ({ user, ...resultFields(errors.get(user) ?? NO_ERROR) })) }
  })
}

function changesOf({ deletions, upsertions }: AlterUserScramCredentialsRequest): readonly ScramChange[] {
  const deleteChanges = deletions.map(({ name: user, mechanism }): ScramChange => {
    return { user, mechanism: SCRAM_CODES.get(mechanism) ?? null, credential: null }
  })
  const upsertChanges = upsertions.map(
    ({ name: user, mechanism: code, iterations, salt, saltedPassword }): ScramChange => {
      const mechanism = SCRAM_CODES.get(code) ?? null
      const credential = credentialOf(mechanism ?? 'SCRAM-SHA-256', { saltedPassword, salt, iterations })
      return { user, mechanism, credential }
    }
  )
  return [...deleteChanges, ...upsertChanges]
}

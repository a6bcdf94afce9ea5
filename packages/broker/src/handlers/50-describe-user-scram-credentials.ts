// Handles DescribeUserScramCredentials v0 (KIP-554): lists users and their mechanisms, but never their credentials.

import { CLUSTER_NAME } from '@streambus/admin/acl'
import { describeUserScramCredentialsApi, Errors } from '@streambus/protocol'
import type { MetadataImage } from '../metadata/image.ts'
import { SCRAM_CODES } from '../security/sasl/scram-credential.ts'
import { standardError } from './errors.ts'
import { type HandlerOf, handler, type ResponseOf } from './handler.ts'
import type { Services } from './services.ts'

type UserResult = ResponseOf<typeof describeUserScramCredentialsApi>['results'][number]

export function describeUserScramCredentialsHandler({
  image
}: Services<'image'>): HandlerOf<typeof describeUserScramCredentialsApi> {
  return handler(describeUserScramCredentialsApi, ({ users }, { access }) => {
    if (!access.isAllowed('DESCRIBE', 'CLUSTER', CLUSTER_NAME)) {
      return { ...standardError('CLUSTER_AUTHORIZATION_FAILED'), results: [] }
    }
    const names = (users ?? []).map(({ name }) => name)
    const seenNames = new Set<string>()
    const duplicateNames = new Set<string>()
    for (const name of names) (seenNames.has(name) ? duplicateNames : seenNames).add(name)
    const requestedNames = names.length === 0 ? image.scramUsers.names() : seenNames
    const results = Array.from(requestedNames, user => describe(image, user, duplicateNames.has(user)))
    return { errorCode: Errors.NONE.code, errorMessage: null, results }
  })
}

function describe({ scramUsers }: MetadataImage, user: string, isRepeated: boolean): UserResult {
  const credentialInfos = [...SCRAM_CODES].flatMap(([mechanism, name]) => {
    const credential = scramUsers.find(user, name)
    return credential === undefined ? [] : [{ mechanism, iterations: credential.iterations }]
  })
  if (isRepeated) {
    const errorMessage = `user ${user} appears twice in the request`
    return { user, errorCode: Errors.DUPLICATE_RESOURCE.code, errorMessage, credentialInfos: [] }
  }
  if (credentialInfos.length > 0) return { user, errorCode: Errors.NONE.code, errorMessage: null, credentialInfos }
  const errorMessage = `user ${user} has no SCRAM credentials`
  return { user, errorCode: Errors.RESOURCE_NOT_FOUND.code, errorMessage, credentialInfos }
}

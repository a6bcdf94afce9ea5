// Describes and changes SCRAM users.
import { check, SCRAM_MECHANISMS, scramUpsertion } from '@streambus/client'
import { alterUserScramCredentialsApi, describeUserScramCredentialsApi, Errors } from '@streambus/protocol'
import type { ClusterClient, ScramName } from '@streambus/wire-client'

export interface User {
  readonly name: string
  readonly mechanisms: readonly ScramName[]
}

/** The named users, or all users if `names` is empty. Unknown names are omitted. */
export async function describeUsers(cluster: ClusterClient, names: readonly string[]): Promise<readonly User[]> {
  const request = { users: names.map(name => ({ name })) }
  const answer = await cluster.sendToAny(describeUserScramCredentialsApi, request)
  check('listing users', answer)
  return answer.results.flatMap(result => {
    if (result.errorCode === Errors.RESOURCE_NOT_FOUND.code) return []
    check(`user ${result.user}`, result)
    const codes = new Set(result.credentialInfos.map(({ mechanism }) => mechanism))
    return [
      { name: result.user, mechanisms: SCRAM_MECHANISMS.filter(([code]) => codes.has(code)).map(([, name]) => name) }
    ]
  })
}

/** Sets both mechanisms in separate requests, because Apache Kafka accepts one change per user and request. */
export async function setPassword(cluster: ClusterClient, name: string, password: string): Promise<void> {
  for (const [, mechanism] of SCRAM_MECHANISMS) {
    await alter(cluster, name, { deletions: [], upsertions: [await scramUpsertion(name, mechanism, password)] })
  }
}

export async function deleteUser(cluster: ClusterClient, { name, mechanisms }: User): Promise<void> {
  for (const [code, mechanism] of SCRAM_MECHANISMS) {
    if (!mechanisms.includes(mechanism)) continue
    await alter(cluster, name, { deletions: [{ name, mechanism: code }], upsertions: [] })
  }
}

async function alter(
  cluster: ClusterClient,
  name: string,
  request: Parameters<typeof alterUserScramCredentialsApi.request.encode>[1]
): Promise<void> {
  const answer = await cluster.retry(async () =>
    (await cluster.controller()).send(alterUserScramCredentialsApi, request)
  )
  for (const result of answer.results) check(`user ${name}`, result)
}

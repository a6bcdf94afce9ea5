// Describes and changes SCRAM users.
import { randomBytes } from 'node:crypto'
import { check } from '@streambus/client'
import { alterUserScramCredentialsApi, describeUserScramCredentialsApi, Errors } from '@streambus/protocol'
import { type ClusterClient, type ScramName, saltedPassword } from '@streambus/wire-client'

export interface User {
  readonly name: string
  readonly mechanisms: readonly ScramName[]
}

/** SCRAM mechanisms by their code in the Kafka protocol. */
const MECHANISMS: readonly (readonly [number, ScramName])[] = [
  [1, 'SCRAM-SHA-256'],
  [2, 'SCRAM-SHA-512']
]
const ITERATIONS = 4_096
const SALT_BYTES = 18

/** The named users, or all users if `names` is empty. Unknown names are omitted. */
export async function describeUsers(cluster: ClusterClient, names: readonly string[]): Promise<readonly User[]> {
  const request = { users: names.map(name => ({ name })) }
  const answer = await cluster.sendToAny(describeUserScramCredentialsApi, request)
  check('listing users', answer)
  return answer.results.flatMap(result => {
    if (result.errorCode === Errors.RESOURCE_NOT_FOUND.code) return []
    check(`user ${result.user}`, result)
    const codes = new Set(result.credentialInfos.map(({ mechanism }) => mechanism))
    return [{ name: result.user, mechanisms: MECHANISMS.filter(([code]) => codes.has(code)).map(([, name]) => name) }]
  })
}

/** Sets both mechanisms in separate requests, because Apache Kafka accepts one change per user and request. */
export async function setPassword(cluster: ClusterClient, name: string, password: string): Promise<void> {
  for (const [code, mechanism] of MECHANISMS) {
    const salt = randomBytes(SALT_BYTES)
    const salted = await saltedPassword(mechanism, { password, salt, iterations: ITERATIONS })
    const change = { name, mechanism: code, iterations: ITERATIONS, salt, saltedPassword: salted }
    await alter(cluster, name, { deletions: [], upsertions: [change] })
  }
}

export async function deleteUser(cluster: ClusterClient, { name, mechanisms }: User): Promise<void> {
  for (const [code, mechanism] of MECHANISMS) {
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

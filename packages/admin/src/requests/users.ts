// Describes and changes SCRAM users.
import { check, SCRAM_MECHANISMS, scramUpsertion } from '@streambus/client'
import {
  type AlterUserScramCredentialsResponse,
  alterUserScramCredentialsApi,
  describeUserScramCredentialsApi,
  Errors
} from '@streambus/protocol'
import type { ScramName } from '@streambus/wire-client'
import type { Sender } from './sender.ts'

export interface User {
  readonly name: string
  readonly mechanisms: readonly ScramName[]
}

export interface CredentialChange extends User {
  /** The new password. If undefined, the user's credentials for `mechanisms` are deleted. */
  readonly password?: string | undefined
}

export const ALL_MECHANISMS: readonly ScramName[] = SCRAM_MECHANISMS.map(([, name]) => name)

/** The named users, or all users without `names`. Unknown names are omitted. Throws BrokerError. */
export async function describeUsers(sender: Sender, names?: readonly string[]): Promise<readonly User[]> {
  const response = await sender.send(describeUserScramCredentialsApi, { users: names?.map(name => ({ name })) ?? null })
  check('listing users', response)
  return response.results.flatMap(result => {
    if (result.errorCode === Errors.RESOURCE_NOT_FOUND.code) return []
    check(`user ${result.user}`, result)
    const codes = new Set(result.credentialInfos.map(({ mechanism }) => mechanism))
    return [
      { name: result.user, mechanisms: SCRAM_MECHANISMS.filter(([code]) => codes.has(code)).map(([, name]) => name) }
    ]
  })
}

/** The mechanisms of each user, by username. */
export async function readUsers(sender: Sender): Promise<Map<string, readonly ScramName[]>> {
  return new Map((await describeUsers(sender)).map(({ name, mechanisms }) => [name, mechanisms]))
}

/** Sends all changes in one request, and returns one result per user. For Apache Kafka, use `splitByMechanism`. */
export async function alterCredentials(
  sender: Sender,
  changes: readonly CredentialChange[]
): Promise<AlterUserScramCredentialsResponse['results']> {
  const deletions = []
  const upsertions = []
  for (const { name, mechanisms, password } of changes) {
    for (const [code, mechanism] of SCRAM_MECHANISMS) {
      if (!mechanisms.includes(mechanism)) continue
      if (password === undefined) deletions.push({ name, mechanism: code })
      else upsertions.push(scramUpsertion(name, mechanism, password))
    }
  }
  const request = { deletions, upsertions: await Promise.all(upsertions) }
  return (await sender.send(alterUserScramCredentialsApi, request)).results
}

/** Yields one batch per mechanism, because Apache Kafka accepts one change per user and request. */
export function* splitByMechanism(changes: readonly CredentialChange[]): Generator<CredentialChange[]> {
  for (const mechanism of ALL_MECHANISMS) {
    const mechanismChanges = changes.filter(({ mechanisms }) => mechanisms.includes(mechanism))
    if (mechanismChanges.length > 0) yield mechanismChanges.map(change => ({ ...change, mechanisms: [mechanism] }))
  }
}

/** Sets or deletes the credentials of one user. Throws BrokerError. */
export async function alterUser(sender: Sender, change: CredentialChange): Promise<void> {
  for (const batch of splitByMechanism([change])) {
    for (const result of await alterCredentials(sender, batch)) check(`user ${change.name}`, result)
  }
}

// Builds SCRAM credentials for AlterUserScramCredentials.
import { randomBytes } from 'node:crypto'
import { type ScramName, saltedPassword } from '@streambus/wire-client'

/** SCRAM mechanisms by their code in the Kafka protocol. */
export const SCRAM_MECHANISMS: readonly (readonly [number, ScramName])[] = [
  [1, 'SCRAM-SHA-256'],
  [2, 'SCRAM-SHA-512']
]
const ITERATIONS = 4_096
const SALT_BYTES = 18

export async function scramUpsertion(name: string, mechanism: ScramName, password: string) {
  const [code = 0] = SCRAM_MECHANISMS.find(([, each]) => each === mechanism) ?? []
  const salt = randomBytes(SALT_BYTES)
  const salted = await saltedPassword(mechanism, { password, salt, iterations: ITERATIONS })
  return { name, mechanism: code, iterations: ITERATIONS, salt, saltedPassword: salted }
}

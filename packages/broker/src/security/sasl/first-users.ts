// Parses the cluster's initial users, in the format of `kafka-storage format --add-scram`.
import { createHash, randomBytes } from 'node:crypto'
import {
  credentialOf,
  hashBytes,
  ITERATIONS_MAX,
  ITERATIONS_MIN,
  type ScramCredential,
  type ScramMechanism,
  saltPassword
} from './scram-credential.ts'

export interface InitialUser {
  readonly user: string
  readonly mechanism: ScramMechanism
  readonly credential: ScramCredential
  /** Identifies the line by mechanism, name and given salt. It reveals nothing of the password. */
  readonly id: string
}

/**
 * The broker config resource that stores the ids of the initial users that were already applied. No client can address
 * it, and releases at protocol version 0 preserve it, so it needs no record type of its own.
 */
export const SEEDED_USERS_RESOURCE = '__seeded_users'

const LINE_PATTERN = /^(SCRAM-SHA-(?:256|512))\s*=\s*\[((?:\s*\w+=(?:"[^"]*"\s*|[^,"]*)(?:,|(?=\]$)))+)\]$/
const OPTION_PATTERN = /(\w+)=(?:"([^"]*)"|([^,"]*))/g
const OPTION_NAMES = ['name', 'password', 'salt', 'saltedpassword', 'iterations']
const SALT_BYTES = 18
const EXPECTED_FORMATS = `SCRAM-SHA-512=[name=…,password="…"] or [name=…,iterations=…,salt="…",saltedpassword="…"], with ${ITERATIONS_MIN} to ${ITERATIONS_MAX} iterations`

/** Parses one credential per line, skipping empty lines and # comments. Errors never quote the text. */
export async function parseInitialUsers(text: string): Promise<readonly InitialUser[] | { readonly problem: string }> {
  const lines = text.split(/\r\n?|\n/).map(line => line.trim())
  const users: InitialUser[] = []
  for (const [index, line] of lines.entries()) {
    if (line === '' || line.startsWith('#')) continue
    const user = await parseLine(line)
    if (user === null) return { problem: `line ${index + 1} must be ${EXPECTED_FORMATS}` }
    users.push(user)
  }
  return users
}

async function parseLine(line: string): Promise<InitialUser | null> {
  const [, name, options = ''] = LINE_PATTERN.exec(line) ?? []
  const mechanism = name as ScramMechanism
  const values = new Map(
    [...options.matchAll(OPTION_PATTERN)].map(([, key = '', quotedValue, bareValue = '']) => [
      key,
      quotedValue ?? bareValue
    ])
  )
  const [user = '', password = '', saltText = '', saltedText = '', iterationsText] = OPTION_NAMES.map(key =>
    values.get(key)
  )
  const iterations = Number(iterationsText ?? ITERATIONS_MIN)
  const isInRange = Number.isInteger(iterations) && iterations >= ITERATIONS_MIN && iterations <= ITERATIONS_MAX
  if (user === '' || !isInRange || [...values.keys()].some(key => !OPTION_NAMES.includes(key))) return null
  if (saltedText === '' ? password === '' : saltText === '') return null
  const salt = saltText === '' ? randomBytes(SALT_BYTES) : Buffer.from(saltText, 'base64')
  const saltedPassword =
    saltedText === ''
      ? await saltPassword(mechanism, { password, salt, iterations })
      : Buffer.from(saltedText, 'base64')
  if (saltedPassword.length !== hashBytes(mechanism)) return null
  const id = createHash('sha256')
    .update(JSON.stringify([mechanism, user, saltText]))
    .digest('base64url')
  return { user, mechanism, id, credential: credentialOf(mechanism, { saltedPassword, salt, iterations }) }
}

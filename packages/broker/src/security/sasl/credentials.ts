// Looks up the username and password credentials of a listener.
import { createHash, timingSafeEqual } from 'node:crypto'
import { hasPassword, type ScramCredential, type ScramMechanism } from './scram-credential.ts'

/** The SCRAM credentials of all users, as the metadata has them now. */
export interface ScramUsers {
  find(user: string, mechanism: ScramMechanism): ScramCredential | undefined
}

const MECHANISMS: readonly ScramMechanism[] = ['SCRAM-SHA-512', 'SCRAM-SHA-256']

/** Whether the password is that of the user; null: there is no such user. */
export async function checkPassword(
  user: string,
  password: string,
  known: { readonly listed: ReadonlyMap<string, string>; readonly scram: ScramUsers }
): Promise<boolean | null> {
  const listed = known.listed.get(user)
  if (listed !== undefined) return constantTimeEquals(listed, password)
  for (const mechanism of MECHANISMS) {
    const credential = known.scram.find(user, mechanism)
    if (credential !== undefined) return hasPassword(mechanism, credential, password)
  }
  return null
}

function constantTimeEquals(a: string, b: string): boolean {
  const digest = (text: string): Buffer => createHash('sha256').update(text).digest()
  return timingSafeEqual(digest(a), digest(b))
}

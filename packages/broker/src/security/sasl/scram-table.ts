// The SCRAM credentials of all users.
import type { ScramCredential, ScramMechanism } from './scram-credential.ts'

/** The SCRAM credentials of all users, as the metadata has them now. */
export interface ScramUsers {
  find(user: string, mechanism: ScramMechanism): ScramCredential | undefined
}

/** Stores credentials in Maps rather than plain objects, because clients choose the usernames. */
export class ScramTable implements ScramUsers {
  readonly #users = new Map<string, Map<ScramMechanism, ScramCredential>>()

  get size(): number {
    return this.#users.size
  }

  names(): Iterable<string> {
    return this.#users.keys()
  }

  mechanismsOf(user: string): readonly ScramMechanism[] {
    return [...(this.#users.get(user)?.keys() ?? [])]
  }

  *all(): Iterable<{
    readonly user: string
    readonly mechanism: ScramMechanism
    readonly credential: ScramCredential
  }> {
    for (const [user, credentials] of this.#users) {
      for (const [mechanism, credential] of credentials) yield { user, mechanism, credential }
    }
  }

  find(user: string, mechanism: ScramMechanism): ScramCredential | undefined {
    return this.#users.get(user)?.get(mechanism)
  }

  /** Stores the user's credential for a mechanism, or deletes it if `credential` is null. */
  set(user: string, mechanism: ScramMechanism, credential: ScramCredential | null): void {
    const credentials = this.#users.get(user) ?? new Map<ScramMechanism, ScramCredential>()
    if (credential === null) credentials.delete(mechanism)
    else credentials.set(mechanism, credential)
    if (credentials.size === 0) this.#users.delete(user)
    else this.#users.set(user, credentials)
  }

  clear(): void {
    this.#users.clear()
  }
}

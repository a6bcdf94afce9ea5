// Creates, changes and deletes SCRAM users on the primary. A standby must follow, in either direction, and must leave
// its own user and the name of its super user alone.
import { holds } from '../../../../kit/violation.ts'
import { keysOf, setPassword } from '../../user-script.ts'
import type { Event } from '../events.ts'
import { afterMetadataChange, type Model } from '../model.ts'
import { TARGET_SUPER_USER } from './features.ts'
import type { Workload } from './workload.ts'

/** Each cluster has its own user of this name. */
const OWN_USER = 'operator'

export class UserWorkload implements Workload {
  readonly events: readonly Event[] = [['users', () => this.#change()]]
  readonly #model: Model
  /** The users that must be equal in both clusters, including deleted ones. */
  #names: string[] = []
  /** Each credential that was set and not deleted, as `NAME MECHANISM`. Equal clusters could both have lost it. */
  readonly #credentials = new Set<string>()
  #changeCount = 0

  constructor(model: Model) {
    this.#model = model
  }

  async setUp(): Promise<void> {
    const { source, target } = this.#model.sim
    await setPassword(source, TARGET_SUPER_USER, 'secret')
    await this.#change()
    for (const [index, cluster] of [source, target].entries()) {
      await setPassword(cluster, OWN_USER, `own-${index}`)
      let ownKeys = ''
      afterMetadataChange(cluster, () => {
        const keys = keysOf(cluster, OWN_USER)
        // The brokers of a restored cluster start with an empty image.
        if (keys === '' && this.#model.counts.has('restores')) return
        ownKeys ||= keys
        holds(keys === ownKeys, 'USER_LOST', () => "a copy has changed or deleted the cluster's own user")
        holds(keysOf(target, TARGET_SUPER_USER) === '', 'EXPOSED', () => 'a copied user has the name of a super user')
      })
    }
  }

  async check(): Promise<void> {
    const model = this.#model
    if (model.isMirroring) await model.eventually('USERS_DIFFER', () => this.#difference())
  }

  async cutOver(isForced: boolean, run: () => Promise<void>): Promise<void> {
    const model = this.#model
    await this.#change()
    await run()
    if (isForced) await this.#dropUncopied()
    else await model.eventually('USERS_DIFFER', () => this.#difference())
  }

  /** The old primary keeps the credentials that were never copied, and reports such a user as its own. */
  async #dropUncopied(): Promise<void> {
    this.#credentials.clear()
    const uncopied = this.#names.filter(name => !this.#isEqual(name))
    this.#names = this.#names.filter(name => !uncopied.includes(name))
    for (const name of uncopied)
      for (const mechanism of [1, 2]) await setPassword(this.#model.primary, name, null, mechanism)
  }

  async #change(): Promise<void> {
    const model = this.#model
    const { random } = model
    const id = this.#changeCount++
    const isNew = this.#names.length === 0 || random.chance(0.3)
    const name = isNew ? `client-${id}` : random.pick(this.#names)
    if (isNew) this.#names.push(name)
    const password = isNew || random.chance(0.6) ? `password-${id}` : null
    model.count('user changes', name)
    const mechanism = random.pick([1, 1, 2])
    this.#credentials.delete(`${name} ${mechanism}`)
    await setPassword(model.primary, name, password, mechanism)
    if (password !== null) this.#credentials.add(`${name} ${mechanism}`)
  }

  #isEqual(name: string): boolean {
    return keysOf(this.#model.primary, name) === keysOf(this.#model.secondary, name)
  }

  #difference(): string | null {
    const { primary, counts } = this.#model
    const lost = [...this.#credentials].find(each => keysOf(primary, each.split(' ')[0] ?? '') === '')
    // A restore returns to an earlier state.
    if (lost !== undefined && !counts.has('restores')) return `the primary has lost the credential ${lost}`
    const name = this.#names.find(each => !this.#isEqual(each))
    return name === undefined ? null : `the clusters have different credentials for ${name}`
  }
}

// Grants and revokes the ACLs and quotas of application users. The mirror must copy both changes, keep the target's own
// entries, and allow nothing that either cluster denies.
import { alterQuotas, createAcls, deleteAcls, readAcls, readQuotas, viaAnyBroker } from '@streambus/admin'
import { Authorizer, ruleText } from '@streambus/admin/acl'
import { holds } from '../../../../kit/violation.ts'
import { aclOf, changeAcls, type Right, requireAccepted } from '../../../acls.ts'
import type { SimCluster } from '../../../sim-cluster.ts'
import type { Event } from '../events.ts'
import { afterMetadataChange, type Model } from '../model.ts'
import { inputOf, request, type Workload } from './workload.ts'

const QUOTA = 'producer_byte_rate'
/** Usually long enough for the mirror's creation and its first copy of the ACLs. */
const WILDCARD_MS = 7_000

/** The ACLs or the quota of a user. */
interface Grant {
  readonly user: string
  readonly set: (cluster: SimCluster, isGranted: boolean) => Promise<void>
}

export class AccessWorkload implements Workload {
  readonly events: readonly Event[] = [['authorizer', () => this.#change()]]
  readonly #model: Model
  /** The grants that must be equal in both clusters, including revoked ones. */
  #grants: Grant[] = []
  readonly #targetGrants: Grant[] = []
  /** The Read right that each of these users may never have, in either cluster. */
  readonly #deniedRights = new Map<string, Right>()
  #userCount = 0

  constructor(model: Model) {
    this.#model = model
  }

  async setUp(): Promise<void> {
    const { source, target } = this.#model.sim
    for (const cluster of [source, target]) afterMetadataChange(cluster, () => this.#checkDenials(cluster))
    for (const isQuota of [false, true]) {
      this.#grants.push(await this.#grant(source, isQuota))
      this.#targetGrants.push(await this.#grant(target, isQuota))
    }
    if (!this.#model.has('standby') && this.#model.random.chance(0.4)) void this.#grantWildcard()
  }

  async check(): Promise<void> {
    const model = this.#model
    if (model.isMirroring) await model.eventually('ACCESS_DIFFERS', () => this.#difference())
    const entries = await entriesOf(model.sim.target)
    for (const { user } of this.#targetGrants)
      holds(entries.has(user), 'ACCESS_LOST', () => `the target has lost its own entry for ${user}`)
  }

  async cutOver(isForced: boolean, run: () => Promise<void>): Promise<void> {
    const model = this.#model
    await this.#change()
    await run()
    if (isForced) {
      // The old primary keeps the entries that were never copied.
      const entries = await entriesOf(model.primary)
      this.#grants = this.#grants.filter(({ user }) => entries.has(user))
    } else await model.eventually('ACCESS_DIFFERS', () => this.#difference())
  }

  async #change(): Promise<void> {
    const model = this.#model
    const { primary, random } = model
    if (this.#grants.length === 0 || random.chance(0.3))
      this.#grants.push(await this.#grant(primary, random.chance(0.5)))
    else await random.pick(this.#grants).set(primary, random.chance(0.3))
  }

  async #grant(cluster: SimCluster, isQuota: boolean): Promise<Grant> {
    const model = this.#model
    const { random } = model
    const user = `user-${this.#userCount++}`
    const right = random.pick<Right>([
      ['READ', 'TOPIC', inputOf(model).topic.name],
      // A shorter prefix would apply to the topics that a recopy has saved, and so block the promotion.
      ['WRITE', 'TOPIC', 'app.input.'],
      ['READ', 'GROUP', 'classic'],
      ['WRITE', 'TRANSACTIONAL_ID', '*']
    ])
    let rules = [aclOf(user, right, random.pick(['ALLOW', 'DENY'] as const))]
    if (!isQuota && model.has('standby') && random.chance(0.4)) {
      const topicName = random.pick(['_schemas', 'local-0', 'local-1', inputOf(model).topic.name])
      const exception: Right = random.chance(0.5) ? ['READ', 'TOPIC', topicName] : ['READ', 'GROUP', '_unselected']
      rules = [aclOf(user, exception, 'DENY'), aclOf(user, ['READ', exception[1], '*'])]
      this.#deniedRights.set(user, exception)
    }
    const set: Grant['set'] = (at, isGranted) => {
      model.count(isGranted ? 'grants' : 'revocations', user)
      if (!isQuota) return changeAcls(at, isGranted ? createAcls : deleteAcls, rules)
      const ops = [{ key: QUOTA, value: random.between(1, 1_000), remove: !isGranted }]
      const entries = [{ entity: [{ entityType: 'user', entityName: user }], ops }]
      return request(at, async client => requireAccepted(await alterQuotas(viaAnyBroker(client), entries, false)))
    }
    await set(cluster, true)
    return { user, set }
  }

  /** The ACL is temporary, because it blocks the promotion. */
  async #grantWildcard(): Promise<void> {
    const { source, target } = this.#model.sim
    const rule = aclOf('reader', ['READ', 'TOPIC', '*'])
    await changeAcls(source, createAcls, [rule])
    await source.sleep(WILDCARD_MS)
    holds(!target.image.acls.has(rule), 'EXPOSED', () => "a copied ACL grants access to the target's own topic")
    await changeAcls(source, deleteAcls, [rule])
  }

  #checkDenials({ image }: SimCluster): void {
    const authorizer = new Authorizer({ rules: image.acls, superUsers: new Set(), allowsUnruled: false })
    for (const [user, [, type, name]] of this.#deniedRights) {
      const { isAllowed } = authorizer.decide({ principal: `User:${user}`, host: '' }, 'READ', { type, name })
      holds(!isAllowed, 'EXPOSED', () => `${user} may read ${name}`)
    }
  }

  async #difference(): Promise<string | null> {
    const [wanted, copied] = [await entriesOf(this.#model.primary), await entriesOf(this.#model.secondary)]
    const user = this.#grants.map(each => each.user).find(each => wanted.get(each) !== copied.get(each))
    return user === undefined
      ? null
      : `${user} has ${wanted.get(user)} at the primary, but ${copied.get(user)} elsewhere`
  }
}

/** Each user's ACLs or quota, as text. */
function entriesOf(cluster: SimCluster): Promise<Map<string, string>> {
  return request(cluster, async client => {
    const entries = new Map<string, string>()
    const acls = (await readAcls(viaAnyBroker(client))) ?? []
    for (const [principal, rules] of Map.groupBy(acls, rule => rule.principal))
      entries.set(principal.replace('User:', ''), rules.map(ruleText).toSorted().join())
    for (const { entity, limits } of (await readQuotas(viaAnyBroker(client))).values())
      entries.set(entity[0]?.entityName ?? '', `quota ${limits.get(QUOTA)}`)
    return entries
  })
}

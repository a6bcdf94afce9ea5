// Gives the mirror's user only the documented ACLs, and denies one of them at times. The mirror must then wait or
// report the denial, so the checks of all other workloads still hold.
import { createAcls, deleteAcls } from '@streambus/admin'
import { type AclRule, Authorizer, CLUSTER_NAME } from '@streambus/admin/acl'
import { aclOf, changeAcls, type Right } from '../../../acls.ts'
import { addTopic, type Event } from '../events.ts'
import type { Model } from '../model.ts'
import { expectStatus } from '../operator.ts'
import { IdleGroup } from './idle-groups.ts'
import { expectBlocked, inputOf, mayMoveGroups, type Workload } from './workload.ts'

const USER = 'mirror'
const DENIED_MS_MAX = 6_000
const RACE_MS_MAX = 150
const RIGHTS: readonly Right[] = [
  ['READ', 'TOPIC', 'app.'],
  ['DESCRIBE_CONFIGS', 'TOPIC', 'app.'],
  ['READ', 'TOPIC', '_schemas'],
  ['DESCRIBE', 'GROUP', '*'],
  ['DESCRIBE_CONFIGS', 'GROUP', '*'],
  ['DESCRIBE', 'CLUSTER', CLUSTER_NAME],
  ['DESCRIBE_CONFIGS', 'CLUSTER', CLUSTER_NAME]
]

// The simulated listener has no SASL, so the host identifies the brokers of the other cluster.
// oxlint-disable-next-line typescript/unbound-method -- it is called with its instance
const { decide } = Authorizer.prototype
Authorizer.prototype.decide = function (this: Authorizer, origin, operation, resource) {
  const principal = origin.host.startsWith('remote ') ? `User:${USER}` : origin.principal
  return decide.call(this, { host: origin.host, principal }, operation, resource)
}

export class MirrorUserWorkload implements Workload {
  readonly events: readonly Event[] = [['denials', () => this.#denyAny(async () => {})]]
  readonly #model: Model
  readonly #rights: readonly Right[]
  readonly #denials: AclRule[] = []

  constructor(model: Model) {
    this.#model = model
    this.#rights = model.has('standby') ? [...RIGHTS, ['CLUSTER_ACTION', 'CLUSTER', CLUSTER_NAME]] : RIGHTS
  }

  async setUp(): Promise<void> {
    const { source, target } = this.#model.sim
    const rules = this.#rights.map(right => aclOf(USER, right))
    for (const cluster of [source, target]) await changeAcls(cluster, createAcls, rules)
  }

  async check(): Promise<void> {
    const model = this.#model
    if (!this.#mayDeny || model.primary !== model.sim.source) return
    await (mayMoveGroups(model) && model.random.chance(0.5) ? this.#denyTopic() : this.#denyGroup())
  }

  async cutOver(isForced: boolean, run: () => Promise<void>): Promise<void> {
    const model = this.#model
    if (isForced || !this.#mayDeny) await run()
    else if (model.switchesRoles && model.random.chance(0.3)) await this.#denyReverseMirror(run)
    else await (model.has('standby') && model.random.chance(0.5) ? this.#hideNewTopic(run) : this.#denyAny(run))
    // A copied denial would stop the reverse mirror.
    if (this.#denials.length > 0) await changeAcls(model.primary, deleteAcls, this.#denials)
  }

  get #mayDeny(): boolean {
    return this.#model.has('denials') && this.#model.isMirroring
  }

  /** A denied group is reported, and delays no other group. */
  async #denyGroup(): Promise<void> {
    const model = this.#model
    const [denied, allowed] = [new IdleGroup(model, 'denied'), new IdleGroup(model, 'allowed')]
    await denied.commit(model.primary)
    const restore = await this.#deny(['DESCRIBE', 'GROUP', denied.id])
    await allowed.commit(model.primary)
    await allowed.imported()
    await expectStatus(model, model.secondary, 'the denied group', ({ problems }) =>
      problems.some(({ kind, subject }) => kind === 'group-denied' && subject === denied.id)
    )
    await restore()
  }

  /** The source omits the offsets of a denied topic without an error. The group must not move without them. */
  async #denyTopic(): Promise<void> {
    const model = this.#model
    const right: Right = ['ALL', 'TOPIC', inputOf(model).topic.name]
    const group = new IdleGroup(model, 'hidden')
    const restore = await this.#deny(right)
    await group.commit(model.primary)
    await Promise.all([group.resume(model.secondary), model.pause(DENIED_MS_MAX).then(restore)])
    // The denial also begins between the requests that read a group.
    for (let round = 0; round < 4; round++) {
      const racing = new IdleGroup(model, `racing-${round}`)
      await racing.commit(model.primary)
      const denial = model.pause(RACE_MS_MAX).then(() => this.#deny(right))
      await Promise.all([racing.resume(model.secondary), denial.then(end => model.primary.sleep(500).then(end))])
    }
  }

  /** Starts `run` while Metadata responses omit a new topic. Only a standby can find it, and must wait for it. */
  async #hideNewTopic(run: () => Promise<void>): Promise<void> {
    const model = this.#model
    const { primary, secondary, random } = model
    const prefix = `app.hidden-${primary.nowMs}.`
    const right: Right = ['ALL', 'TOPIC', prefix]
    const restore = await this.#deny(right)
    await addTopic(model, 'plain', prefix)
    const untilMs = primary.nowMs + random.between(0, DENIED_MS_MAX)
    const periodMs = random.pick([20, 20, 3_000])
    const isCopied = (): boolean => [...secondary.image.topics()].some(({ name }) => name.startsWith(prefix))
    // The ACL also changes between the requests of one check.
    const toggle = async (): Promise<void> => {
      for (;;) {
        await model.pause(periodMs).then(restore)
        if (primary.nowMs > untilMs || isCopied()) return
        await changeAcls(primary, createAcls, [aclOf(USER, right, 'DENY')])
      }
    }
    await Promise.all([run(), toggle()])
  }

  /** A switch must not leave the new primary without a standby for one of its topics. */
  async #denyReverseMirror(run: () => Promise<void>): Promise<void> {
    const model = this.#model
    const restore = await this.#deny(['READ', 'TOPIC', inputOf(model).topic.name], model.secondary)
    await Promise.all([expectBlocked(model, 'a topic that the reverse mirror may not read').then(restore), run()])
  }

  /** Starts `run` while a random right is denied. */
  async #denyAny(run: () => Promise<void>): Promise<void> {
    const model = this.#model
    if (!this.#mayDeny) return run()
    // A standby's cuts omit a denied group, so a failover would not keep its offsets.
    const rights = this.#rights.filter(([, type]) => type !== 'GROUP' || !model.has('standby'))
    const [operation, type, name] = model.random.pick(rights)
    const restore = await this.#deny([model.random.pick([operation, 'ALL', 'ALL'] as const), type, name])
    await Promise.all([run(), model.pause(DENIED_MS_MAX).then(restore)])
  }

  /** Resolves with a function that ends the denial. */
  async #deny(right: Right, cluster = this.#model.primary): Promise<() => Promise<void>> {
    const rule = aclOf(USER, right, 'DENY')
    this.#model.count('denials', right.join(' '))
    this.#denials.push(rule)
    await changeAcls(cluster, createAcls, [rule])
    return () => changeAcls(cluster, deleteAcls, [rule])
  }
}

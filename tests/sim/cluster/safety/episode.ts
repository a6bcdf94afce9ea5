// One episode: random faults, writes and admin operations around one partition, and perhaps damage to one broker.
import type { PartitionLedger } from '../../../safety/ledger.ts'
import type { StopKind } from '../sim-cluster.ts'
import { type Context, shuffled } from './context.ts'
import { damageBroker, type Forfeit } from './disk-fault.ts'
import type { TopicModel } from './model.ts'
import type { Operator } from './operator.ts'
import type { Feature } from './plan.ts'
import { disturbStore, healStore } from './store-faults.ts'
import type { Workload } from './workload.ts'

const STOP_KINDS: readonly StopKind[] = ['graceful', 'kill', 'power']
/** Several rounds of the cleaner, and more than `delete.retention.ms`. */
const COMPACTION_MS = 1_600
/** More than `broker.session.timeout.ms`. */
const FENCING_MS = 2_200

type Step = readonly [weight: number, feature: Feature | null, run: () => Promise<void> | void]

export class Episode {
  readonly #context: Context
  readonly #workload: Workload
  readonly #operator: Operator
  /** Steps concentrate on one partition, so that they interact. */
  readonly #ledger: PartitionLedger
  readonly #topic: TopicModel
  #isOver = false

  constructor(context: Context, workload: Workload, operator: Operator) {
    const { random, model } = context
    this.#context = context
    this.#workload = workload
    this.#operator = operator
    this.#ledger = random.pick(model.partitions)
    this.#topic = model.topics.get(this.#ledger.topic.id) as TopicModel
  }

  /** Leaves all brokers started. */
  async play(): Promise<Forfeit[]> {
    const { cluster, random, has, plan } = this.#context
    const voters = cluster.machine(cluster.ids[0] ?? 0).running?.quorum.status.voters.map(({ nodeId }) => nodeId) ?? []
    const steps = this.#steps().filter(([, feature]) => feature === null || has(feature))
    const weighted = steps.flatMap(step => Array.from({ length: step[0] }, () => step))
    this.#workload.write(this.#ledger, random.between(1, 6))
    for (let left = random.between(1, 8); left > 0; left--) {
      await cluster.sleep(random.pick([0, 10, 60, 200]))
      await random.pick(weighted)[2]()
    }
    this.#isOver = true
    const forfeits = (has('damage') || has('metadata-damage')) && random.chance(0.7) ? await this.#damage(voters) : []
    cluster.reconnect()
    if (plan.hasStore) healStore(this.#context)
    cluster.diskMsMax = plan.diskMsMax
    for (const id of shuffled(random, cluster.ids)) {
      if (cluster.machines.get(id)?.life === null) await cluster.sleep(random.pick([0, 0, 30, 400]))
      this.#start(id)
    }
    return forfeits
  }

  #steps(): Step[] {
    const { cluster, random, plan } = this.#context
    const [operator, workload, topic, ledger] = [this.#operator, this.#workload, this.#topic, this.#ledger]
    return [
      [3, null, () => workload.write(ledger, random.between(2, 6))],
      [1, null, () => workload.probe(ledger)],
      [1, null, () => operator.electPreferred(topic, ledger)],
      [6, 'crashes', () => this.#stop(random.pick(STOP_KINDS), this.#victim())],
      [2, 'crashes', () => this.#start(random.pick(cluster.ids))],
      [1, 'crashes', () => this.#restartAll()],
      [1, 'network', () => this.#disturb()],
      [2, 'transactions', () => workload.transact(ledger)],
      [ledger.isCompacted ? 3 : 0, 'compaction', () => this.#compact()],
      [1, 'topics', () => operator.createTopic()],
      [1, 'topics', () => operator.deleteTopic(random.pick([topic, this.#anyTopic()]), random.chance(0.7))],
      [1, 'topics', () => operator.addPartition(topic)],
      [6, 'reassign', () => operator.reassign(topic, ledger)],
      [this.#context.has('crashes') ? 3 : 0, 'reassign', () => this.#reassignToStoppedBroker()],
      [1, 'configs', () => operator.replaceConfigs(topic)],
      [1, 'configs', () => operator.setMinIsr(topic)],
      [1, 'configs', () => operator.setClusterMinIsr()],
      [2, 'delete-records', () => this.#deleteRecords()],
      [1, 'membership', () => operator.join()],
      [2, 'membership', () => operator.leave(random.pick(cluster.ids))],
      [1, 'wide-fetch', () => this.#fetchFromStaleLeader()],
      [plan.hasStore ? 4 : 0, null, () => disturbStore(this.#context)],
      [plan.hasStore ? 8 : 0, null, () => this.#fillSegments()]
    ]
  }

  #anyTopic(): TopicModel {
    return this.#context.random.pick([this.#topic, ...this.#context.model.topics.values()])
  }

  /** Mostly the partition's leader or another of its replicas. */
  #victim(): number {
    const { cluster, random } = this.#context
    const { leader = -1, replicas = [] } = cluster.partition(this.#ledger) ?? {}
    return random.pick([leader, ...replicas, ...replicas, ...cluster.ids].filter(id => cluster.machines.has(id)))
  }

  /** A broker that is leaving is spared: it would come back as a member after it has been unregistered. */
  #isSpared(id: number): boolean {
    return this.#context.cluster.machines.get(id)?.isLeaving !== false
  }

  #start(id: number): void {
    const { cluster } = this.#context
    const hasLeft = this.#isSpared(id) && !cluster.image.brokers.has(id)
    if (!hasLeft || cluster.machines.get(id)?.life?.isPaused === true) cluster.start(id)
  }

  async #stop(how: StopKind, ...ids: readonly number[]): Promise<void> {
    this.#context.count(ids.length > 1 ? `full stop (${how})` : how)
    await this.#context.cluster.stop(how, ...ids.filter(id => !this.#isSpared(id)))
  }

  async #stopAll(): Promise<void> {
    const { cluster, random } = this.#context
    const how = random.pick(STOP_KINDS)
    if (random.chance(0.7)) return this.#stop(how, ...cluster.ids)
    for (const id of shuffled(random, cluster.ids)) {
      await this.#stop(how, id)
      await cluster.sleep(random.pick([0, 50]))
    }
  }

  async #restartAll(): Promise<void> {
    await this.#stopAll()
    for (const id of this.#context.cluster.ids) this.#start(id)
  }

  async #disturb(): Promise<void> {
    const { cluster, random, count } = this.#context
    const kind = random.pick(['pause', 'isolate', 'slow disks'])
    count(kind)
    if (kind === 'pause') cluster.pause(this.#victim())
    else if (kind === 'isolate') cluster.isolate(this.#victim())
    else cluster.diskMsMax = 300
    await cluster.sleep(random.pick([0, 300, FENCING_MS]))
  }

  /** Such a reassignment cannot complete. Often the old leader then fails, and the operator picks another target. */
  async #reassignToStoppedBroker(): Promise<void> {
    const { cluster, random } = this.#context
    const { leader = -1 } = cluster.partition(this.#ledger) ?? {}
    const [stopped, live] = shuffled(random, cluster.ids).filter(id => id !== leader)
    if (stopped === undefined || live === undefined || !cluster.machines.has(leader)) return
    await this.#stop('kill', stopped)
    await cluster.sleep(200)
    this.#operator.reassign(this.#topic, this.#ledger, [live, stopped])
    await cluster.sleep(300)
    if (random.chance(0.4)) return
    await this.#stop('kill', leader)
    this.#start(random.pick(cluster.ids.filter(id => id !== leader)))
    await cluster.sleep(300)
    this.#workload.write(this.#ledger, 2)
    await cluster.sleep(200)
    this.#operator.reassign(this.#topic, this.#ledger)
  }

  /** Lets the cleaner run, often while a follower is down, which is then made the leader. */
  async #compact(): Promise<void> {
    const { cluster, random, has } = this.#context
    if (has('transactions')) this.#workload.transact(this.#ledger)
    await cluster.sleep(50)
    if (has('crashes') && random.chance(0.6)) await this.#stop(random.pick(['graceful', 'kill']), this.#victim())
    for (let left = 3; left > 0; left--) {
      this.#workload.write(this.#ledger, 3)
      await cluster.sleep(COMPACTION_MS / 3)
    }
  }

  /** Gives the leader segments to upload, and time to begin. */
  async #fillSegments(): Promise<void> {
    const { cluster, random } = this.#context
    this.#workload.write(this.#ledger, random.between(6, 20))
    await cluster.sleep(random.pick([100, 400, 1_200]))
  }

  /** Often the followers hang during the request, and the leader is killed after its response. */
  async #deleteRecords(): Promise<void> {
    const { cluster, random, has } = this.#context
    const { leader = -1, replicas = [] } = cluster.partition(this.#ledger) ?? {}
    const isFailover = has('crashes') && cluster.machines.has(leader) && random.chance(0.5)
    const followers = isFailover ? replicas.filter(id => id !== leader && cluster.machines.has(id)) : []
    for (const id of followers) cluster.pause(id)
    this.#operator.deleteRecords(this.#topic, this.#ledger, () => {
      if (isFailover && !this.#isOver) void this.#stop(random.pick(['kill', 'power']), leader)
    })
    await cluster.sleep(150)
    for (const id of followers) if (cluster.machines.get(id)?.life?.isPaused === true) cluster.start(id)
    await cluster.sleep(300)
    this.#workload.probe(this.#ledger)
  }

  async #fetchFromStaleLeader(): Promise<void> {
    const { cluster } = this.#context
    const { leader = -1 } = cluster.partition(this.#ledger) ?? {}
    if (!cluster.machines.has(leader)) return
    cluster.isolate(leader)
    await cluster.sleep(FENCING_MS)
    this.#workload.write(this.#ledger, 1)
    await cluster.sleep(300)
    this.#workload.wideFetch(this.#ledger, leader)
    await cluster.sleep(100)
  }

  /** Not while an operation is in flight, whose outcome would decide which copies exist. */
  async #damage(voters: readonly number[]): Promise<Forfeit[]> {
    const { cluster, random, checks } = this.#context
    await cluster.sleep(random.pick([10, 100]))
    if (this.#operator.isChangingMembers || this.#operator.tasks.problem() !== null) return []
    const id = this.#victim()
    if (random.chance(0.6)) await this.#stopAll()
    else await this.#stop(random.pick(STOP_KINDS), id)
    await cluster.sleep(random.pick([0, 100]))
    checks.isRepairing = true
    return damageBroker(this.#context, id, voters)
  }
}

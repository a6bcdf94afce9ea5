// Runs one seed of the safety scenario: episodes of faults, each followed by healing and a check of every replica.
import { initProducerId } from '../../../safety/producers.ts'
import { labelOf, type Session } from '../../../safety/session.ts'
import { verifyReplica } from '../../../safety/verify-replica.ts'
import { Random } from '../../kit/random.ts'
import { holds, Violation } from '../../kit/violation.ts'
import { Committer } from '../committer.ts'
import { TOPIC } from '../producer.ts'
import { SimCluster } from '../sim-cluster.ts'
import type { ClusterOutcome } from '../simulate-cluster.ts'
import type { Context } from './context.ts'
import { Disaster } from './disaster.ts'
import { checkSurvivors, type Forfeit } from './disk-fault.ts'
import { Episode } from './episode.ts'
import { MetadataChecks } from './metadata-checks.ts'
import { Model } from './model.ts'
import { Operator } from './operator.ts'
import { drawPlan, type Feature, settingsOf } from './plan.ts'
import { STORE_SETTINGS } from './store-faults.ts'
import { Workload } from './workload.ts'

/** How long a replica of a healthy cluster may serve less than it should, while it detects corruption. */
const VERIFY = { attempts: 20, pauseMs: 250 }
/** How long a partition whose only copy was damaged gets to harm the other replicas before its topic is deleted. */
const FORFEIT_MS = 1_000

export interface SafetyOptions {
  readonly seed: number
  readonly linesMax?: number
  readonly without?: readonly Feature[]
  readonly hasStore?: boolean
}

export async function simulateSafety(options: SafetyOptions): Promise<ClusterOutcome> {
  const { seed, linesMax = 0, without = [], hasStore = false } = options
  const random = new Random(seed)
  const plan = drawPlan(random.fork('plan'), without, hasStore)
  const settings = { ...settingsOf(plan), ...(hasStore && STORE_SETTINGS) }
  const cluster = new SimCluster({ ...plan, seed, linesMax, settings })
  const { trace, loop } = cluster
  const counts = new Map<string, number>()
  const model = new Model(plan.staticMinIsr)
  const context: Context = {
    cluster,
    plan,
    model,
    checks: new MetadataChecks(cluster, model),
    random: random.fork('episodes'),
    has: feature => plan.features.includes(feature),
    count: what => void counts.set(what, (counts.get(what) ?? 0) + 1)
  }
  trace.add(JSON.stringify(plan))
  let violation: Violation | null = null
  try {
    await cluster.run(async () => {
      const disaster = hasStore ? new Disaster(context) : null
      void disaster?.watch()
      await new SafetyRun(context).play()
      await disaster?.play(settings)
    })
  } catch (error) {
    violation = error instanceof Violation ? error : new Violation('CRASH', String((error as Error).stack))
    for (const line of replicaStates(cluster)) trace.add(line)
    trace.add(`VIOLATION ${violation.message}`)
  }
  return { seed, hash: trace.digest(), events: loop.eventCount, violation, lines: trace.lines(), counts }
}

export function simulateRemote(options: SafetyOptions): Promise<ClusterOutcome> {
  return simulateSafety({ ...options, hasStore: true })
}

/** For the trace of a seed that fails. */
function* replicaStates({ machines }: SimCluster): Generator<string> {
  for (const { id, running } of machines.values()) {
    for (const { topic, index, log, lastStableOffset, highWatermark, isDamaged } of running?.partitions.all() ?? []) {
      const offsets = `start=${log.logStartOffset} lso=${lastStableOffset} hw=${highWatermark}`
      const ends = `durable=${log.durableEndOffset} end=${log.logEndOffset}`
      yield `n${id} has ${topic.slice(0, 20)}-${index}: ${offsets} ${ends}${isDamaged ? ' damaged' : ''}`
    }
  }
}

class SafetyRun {
  readonly #context: Context
  readonly #workload: Workload
  readonly #operator: Operator
  readonly #verifier: Session

  constructor(context: Context) {
    this.#context = context
    this.#workload = new Workload(context)
    this.#operator = new Operator(context)
    this.#verifier = context.cluster.session()
  }

  async play(): Promise<void> {
    const { cluster, plan, model, random, has } = this.#context
    // Internal topics are created now, so that they have all the replicas that they should.
    if (has('transactions')) await initProducerId(this.#verifier, 'setup')
    const committer = has('groups') ? await this.#startCommitter() : null
    for (let left = random.between(1, 2); left > 0; left--) this.#operator.createTopic()
    await this.#quiesce()
    for (let number = 1; number <= plan.episodes; number++) {
      if (model.partitions.length === 0) this.#operator.createTopic()
      await cluster.until(() => this.#operator.tasks.problem())
      cluster.trace.add(`EPISODE ${number}`)
      void this.#workload.resume()
      const forfeits = await new Episode(this.#context, this.#workload, this.#operator).play()
      cluster.trace.add('HEALING')
      this.#workload.pause()
      if (forfeits.length > 0) await this.#giveUp(forfeits)
      await this.#verify()
      // Every partition accepts writes again.
      for (const ledger of model.partitions) this.#workload.write(ledger, 1)
    }
    await this.#verify()
    if (committer === null) return
    committer.isStopped = true
    await cluster.until(() => (committer.isIdle ? null : 'committed offsets cannot be fetched'))
  }

  async #startCommitter(): Promise<Committer> {
    const { cluster, count } = this.#context
    await cluster.admin.createTopic({ name: TOPIC, assignment: [cluster.ids.slice(0, 3)] })
    let hasCommitted = false
    const onAcked = (): void => {
      hasCommitted = true
      count('offset commits')
    }
    const committer = new Committer({ ...cluster.session(), pauseMsMax: 3_000, onAcked })
    void committer.run()
    await cluster.until(() => (hasCommitted ? null : 'no offset can be committed'))
    return committer
  }

  /** The one thing that needs an operator: topics with a partition that has lost its only copy are deleted. */
  async #giveUp(forfeits: readonly Forfeit[]): Promise<void> {
    const { cluster, model } = this.#context
    const isExempt = ({ id }: { readonly id: string }, index: number): boolean =>
      forfeits.some(({ ledger }) => ledger.topic.id === id && ledger.index === index)
    await cluster.healed({ isExempt, isBusy: true })
    for (const ledger of model.partitions) this.#workload.probe(ledger)
    await cluster.sleep(FORFEIT_MS)
    for (const forfeit of forfeits) checkSurvivors(this.#context, forfeit)
    for (const { ledger } of forfeits) {
      const topic = model.topics.get(ledger.topic.id)
      if (topic !== undefined) this.#operator.deleteTopic(topic, false)
    }
  }

  async #quiesce(): Promise<void> {
    const { cluster, model } = this.#context
    const [operations, requests] = [this.#operator.tasks, this.#workload.tasks]
    await cluster.until(() => cluster.healthProblem({ isBusy: true }) ?? operations.problem() ?? requests.problem())
    await cluster.healed()
    model.settle(cluster.image)
    this.#operator.isChangingMembers = false
  }

  async #verify(): Promise<void> {
    const { cluster, checks } = this.#context
    for (let attempt = 1; ; attempt++) {
      await this.#quiesce()
      const violation = (await this.#replicaViolation()) ?? (await this.#configViolation())
      if (violation === null && cluster.healthProblem({ isBusy: true }) === null) break
      if (attempt === VERIFY.attempts) throw violation ?? new Violation('NOT_HEALED', 'the cluster is not stable')
      await cluster.sleep(VERIFY.pauseMs)
    }
    checks.isRepairing = false
  }

  async #replicaViolation(): Promise<Violation | null> {
    const { cluster, model } = this.#context
    const reads = model.partitions.flatMap(ledger => {
      const replicas = cluster.partition(ledger)?.replicas
      holds(replicas !== undefined, 'LOST', () => `${labelOf(ledger)} is gone from the metadata`)
      return replicas.map(id => verifyReplica(this.#verifier, ledger, id))
    })
    return (await Promise.all(reads)).find(violation => violation !== null) ?? null
  }

  async #configViolation(): Promise<Violation | null> {
    const { cluster, model } = this.#context
    for (const { ref } of model.topics.values()) {
      const partitions = cluster.image.topicById(ref.id)?.partitions ?? []
      const promised = Math.max(...partitions.map(partition => model.minIsr(ref.id, partition)))
      const described = Number(await cluster.admin.describeConfig(ref, 'min.insync.replicas'))
      if (described < promised)
        return new Violation('MIN_ISR', `${ref.name} has min.insync.replicas=${described}, and should have ${promised}`)
    }
    return null
  }
}

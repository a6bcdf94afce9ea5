// Checks every broker's diagnosis and the notifications while random faults hit some brokers, and after healing.
// Faults must outlast the hold times, so this is a scenario of its own: those of `safety` last only seconds.
import { type Diagnosis, hasEnded, identityOf } from '@streambus/diagnosis'
import { shuffled } from '../kit/random.ts'
import { holds } from '../kit/violation.ts'
import { NOTIFY_SETTINGS, type Notification, Receiver } from './notifications/receiver.ts'
import { SubjectOracle } from './notifications/subject-oracle.ts'
import { type ClusterOutcome, outcomeOf } from './outcome.ts'
import { SimCluster } from './sim-cluster.ts'

const FAULTS = [
  'graceful',
  'kill',
  'power',
  'pause',
  'isolate',
  'cut link',
  'fill disk',
  'hang fsync',
  'crash loop',
  'heal'
] as const
const FAULTS_PER_SEED = 4
const ROUND_MS = 5_000
const DETECTION_MS = 60_000
/** `broker-restarting` is observed for 2 min after the last failure. */
const CLOSE_MS_MAX = 150_000
/** Longer than the hold times of the findings that a fault may leave behind. */
const QUIET_MS = 40_000
/** A problem that has recurred is closed 5 min later each time. */
const NOTIFY_CLOSE_MS_MAX = 1_200_000
/** The time in which a sender tells the other brokers of a delivery. */
const SHARE_MS = 100

export function simulateDiagnosis(options: { seed: number; linesMax: number }): Promise<ClusterOutcome> {
  const brokers = options.seed % 2 === 0 ? 5 : 3
  const cluster = new SimCluster({ ...options, brokers, delayMsMax: 10, diskMsMax: 10, settings: NOTIFY_SETTINGS })
  return outcomeOf(cluster, options.seed, new DiagnosisRun(cluster))
}

class DiagnosisRun {
  readonly counts = new Map<string, number>()
  readonly #cluster: SimCluster
  readonly #copies = new Map<number, Diagnosis | null>()
  /** The brokers that have had a fault. */
  readonly #touched = new Set<number>()
  readonly #crashed = new Set<number>()
  readonly #diskRepairs: (() => void)[] = []
  readonly #receiver: Receiver
  readonly #oracle = new SubjectOracle()
  #hasReceiverFailed = false
  /** By broker id and a notification's claim, the times at which the broker's diagnosis had the finding. */
  readonly #sightings = new Map<string, number[]>()
  /** The claims that a broker without a quorum made about itself, such as a full disk. No other broker can see them. */
  readonly #isolatedClaims = new Set<string>()
  /** The periods in which a broker could not reach all others. */
  readonly #outages: { readonly id: number; readonly fromMs: number; toMs: number }[] = []

  constructor(cluster: SimCluster) {
    this.#cluster = cluster
    // A sender may fail before its next poll, so its diagnosis is also read when its notification arrives.
    this.#receiver = new Receiver(cluster, senderId => this.#read(senderId))
  }

  async script(): Promise<void> {
    const cluster = this.#cluster
    const { ids, random, admin } = cluster
    if (random.chance(0.5)) await admin.createTopic({ name: 'single', assignment: ids.map(id => [id]) })
    await admin.createTopic({ name: 'triple', assignment: ids.map(() => shuffled(random, ids).slice(0, 3)) })
    for (const id of ids) void this.#poll(id)
    await cluster.sleep(2 * ROUND_MS)
    const victims = shuffled(random, ids).slice(0, random.between(2, ids.length - 1))
    for (let count = 0; count < FAULTS_PER_SEED; count++) {
      this.#receiver.behavior = random.pick([200, 200, 200, 200, 503, 'hang'] as const)
      this.#hasReceiverFailed ||= this.#receiver.behavior !== 200
      await this.#inject(random.pick(FAULTS), shuffled(random, victims))
      const waitMs = random.pick([0, 8_000, 25_000, DETECTION_MS])
      await cluster.sleep(waitMs)
      if (waitMs === DETECTION_MS) this.#checkDetection()
    }
    this.#heal()
    this.#receiver.behavior = 200
    await cluster.healed()
    await cluster.sleep(QUIET_MS)
    await cluster.until(() => this.#remainingProblem(), CLOSE_MS_MAX)
    await this.#checkNotifications()
  }

  async #checkNotifications(): Promise<void> {
    const receiver = this.#receiver
    const wasCutOff = ({ senderId, atMs }: Notification): boolean =>
      this.#outages.some(({ id, fromMs, toMs }) => id === senderId && atMs + SHARE_MS >= fromMs && atMs <= toMs)
    // A simulated broker stores no history, so it forgets what it sent while it was cut off.
    const isForgotten = (each: Notification): boolean =>
      wasCutOff(each) && this.#cluster.machine(each.senderId).startCount > 1
    const unclosed = (): Notification | undefined => receiver.open.find(each => !isForgotten(each))
    this.#cluster.loop.runMsMax += NOTIFY_CLOSE_MS_MAX
    await this.#cluster.until(() => (unclosed() ? `${unclosed()?.name} is not closed` : null), NOTIFY_CLOSE_MS_MAX)
    // The diagnosis that justifies the last closing may not have been read yet.
    await this.#cluster.sleep(ROUND_MS)
    receiver.checkNoRepeats((earlier, later) => wasCutOff(earlier) || wasCutOff(later))
    const late = receiver.notifications.find(
      each => each.type === 'opened' && !this.#isFounded(each) && !wasCutOff(each)
    )
    holds(late === undefined, 'UNFOUNDED', () => `its sender did not see the problem: ${JSON.stringify(late)}`)
    const witnessId = this.#cluster.ids.find(id => !this.#touched.has(id)) ?? 0
    this.counts.set('closings', this.#oracle.checkClosings(receiver.notifications))
    this.counts.set('revisions', this.#oracle.checkRevisions(receiver, witnessId))
    this.counts.set('notifications', receiver.notifications.length)
  }

  #isFounded({ senderId, claims, atMs }: Notification): boolean {
    const isSeen = (claim: string): boolean =>
      this.#sightings.get(`${senderId} ${claim}`)?.some(ms => Math.abs(ms - atMs) <= 2 * ROUND_MS) === true
    return claims.length > 0 && claims.every(claim => isSeen(claim) || this.#isolatedClaims.has(claim))
  }

  async #inject(fault: (typeof FAULTS)[number], [id = 0, other = 0]: readonly number[]): Promise<void> {
    const cluster = this.#cluster
    const machine = cluster.machine(id)
    if (fault === 'heal' || !machine.isServing || machine.life?.isPaused === true) return this.#heal()
    cluster.trace.add(`FAULT ${fault}: n${id}${fault === 'cut link' ? ` and n${other}` : ''}`)
    this.#count(fault)
    this.#touched.add(id)
    const cutOff = fault === 'cut link' ? [id, other] : fault === 'fill disk' || fault === 'hang fsync' ? [] : [id]
    for (const each of cutOff) this.#outages.push({ id: each, fromMs: cluster.nowMs, toMs: Infinity })
    if (fault === 'kill' || fault === 'power' || fault === 'crash loop') this.#crashed.add(id)
    if (fault === 'isolate' && cluster.random.chance(0.5)) this.#receiver.cutOffIds.add(id)
    if (fault === 'pause') cluster.pause(id)
    else if (fault === 'isolate') cluster.isolate(id)
    else if (fault === 'fill disk') this.#diskRepairs.push(machine.fillDisk('/data/triple'))
    else if (fault === 'hang fsync') this.#diskRepairs.push(machine.hangSyncs('/data/triple'))
    else if (fault === 'crash loop') await this.#crashRepeatedly(id)
    else if (fault === 'cut link') {
      this.#touched.add(other)
      cluster.network.cuts.add(`n${id}>n${other}`).add(`n${other}>n${id}`)
    } else await cluster.stop(fault, id)
  }

  /** The first crash is announced as `broker-down`, and the third revises that cause. */
  async #crashRepeatedly(id: number): Promise<void> {
    const cluster = this.#cluster
    for (const downMs of [25_000, 5_000]) {
      await cluster.stop('kill', id)
      await cluster.sleep(downMs)
      cluster.start(id)
      await cluster.sleep(ROUND_MS)
    }
    await cluster.stop('kill', id)
  }

  #heal(): void {
    this.#cluster.trace.add('HEAL')
    for (const repair of this.#diskRepairs.splice(0)) repair()
    this.#crashed.clear()
    this.#receiver.cutOffIds.clear()
    for (const outage of this.#outages) outage.toMs = Math.min(outage.toMs, this.#cluster.nowMs + ROUND_MS)
    this.#cluster.reconnect()
    this.#cluster.start(...this.#cluster.ids)
  }

  /** Replaces the broker's own timer, which runs only with an admin port. A violation rejects, and fails the seed. */
  async #poll(id: number): Promise<void> {
    const cluster = this.#cluster
    await cluster.sleep(cluster.random.between(0, ROUND_MS))
    for (;;) {
      this.#read(id)
      await cluster.sleep(ROUND_MS)
    }
  }

  #read(id: number): void {
    const { life, isServing, running } = this.#cluster.machine(id)
    if (isServing && life?.isPaused === false) void running?.clusterView.diagnosis().then(copy => this.#check(id, copy))
  }

  #check(id: number, copy: Diagnosis | null): void {
    const text = describe(copy)
    if (text !== describe(this.#copies.get(id))) this.#cluster.trace.add(`DIAGNOSIS of n${id}: ${text}`)
    this.#copies.set(id, copy)
    if (copy !== null) this.#oracle.read(id, this.#cluster.nowMs, copy)
    holds(copy !== null || this.#touched.has(id), 'NO_DIAGNOSIS', () => `n${id} has no diagnosis`)
    const isIsolated = copy?.computedBy === id && 2 * copy.missingBrokers.length > this.#cluster.ids.length
    const hasJustHealed = this.#outages.some(({ toMs }) => Math.abs(this.#cluster.nowMs - toMs) <= ROUND_MS)
    for (const incident of copy?.incidents ?? []) {
      this.#count(incident.cause)
      if (isIsolated && incident.subject.kind === 'broker' && incident.subject.name === String(id))
        this.#isolatedClaims.add(`${incident.cause} ${id}`)
      for (const each of [incident, ...incident.consequences]) {
        for (const key of [each.cause, `${each.cause} ${each.subject.name}`])
          this.#sightings.getOrInsert(`${id} ${key}`, []).push(this.#cluster.nowMs)
      }
      // Without a quorum, an isolated leader is not replaced. On its return it removes intact followers from the ISR.
      const isExplained = (cause: string): boolean =>
        hasJustHealed && cause === 'replica-lagging' && incident.cause === 'quorum-lost'
      const blamed = [incident, ...incident.consequences].find(
        ({ cause, subject }) =>
          subject.kind === 'broker' && !this.#touched.has(Number(subject.name)) && !isExplained(cause)
      )
      holds(blamed === undefined, 'BLAMED', () => `n${id} reports ${JSON.stringify(blamed)}`)
    }
  }

  #checkDetection(): void {
    const { open } = this.#receiver
    const isNotified = this.#crashed.size === 0 || this.#hasReceiverFailed || open.length > 0
    holds(isNotified, 'NOT_NOTIFIED', () => `n${[...this.#crashed].join()} crashed, but no notification is open`)
    for (const [id, copy] of this.#copies) {
      if (this.#touched.has(id)) continue
      const findings = copy?.incidents.flatMap(each => [each, ...each.consequences]) ?? []
      const losses = findings.filter(({ cause }) => cause === 'broker-down' || cause === 'quorum-lost')
      const missed = [...this.#crashed].find(crashed => !losses.some(({ brokers }) => brokers.includes(crashed)))
      holds(missed === undefined, 'UNDETECTED', () => `n${missed} has crashed, but n${id} reports ${describe(copy)}`)
    }
  }

  #remainingProblem(): string | null {
    for (const [id, copy] of this.#copies) {
      const isShared = copy?.computedBy === this.#cluster.controllerId
      // An incident that has recurred stays listed as ended, and `#checkNotifications` waits for its closing.
      const isQuiet = copy?.incidents.every(hasEnded) === true && copy.missingBrokers.length === 0
      if (!isShared || !isQuiet) return `n${id} reports ${describe(copy)}`
    }
    return null
  }

  #count(what: string): void {
    this.counts.set(what, (this.counts.get(what) ?? 0) + 1)
  }
}

function describe(copy: Diagnosis | null = null): string {
  if (copy === null) return 'nothing'
  const incidents = copy.incidents.map(each => `${identityOf(each)} (${each.consequences.map(identityOf).join()})`)
  return `[${incidents.join('; ')}], computed by n${copy.computedBy} without [${copy.missingBrokers.join()}]`
}

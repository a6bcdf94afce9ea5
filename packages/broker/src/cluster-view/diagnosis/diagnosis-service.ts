// Keeps this broker's copy of the diagnosis. The active controller computes it, and the other brokers fetch it.

import { type PeriodicTask, type PeriodicTasks, SharedResult, waitAtMost } from '@streambus/base/scheduling'
import {
  type BrokerFacts,
  COORDINATOR_STALLS,
  clockFindings,
  type Diagnosis,
  type HostedPartition,
  IncidentTracker,
  isInfrastructure,
  isReader,
  limitPerCause,
  livenessFindings,
  needsBrokerFacts,
  type Observation,
  partitionFindings,
  quorumFindings,
  roundTripFindings,
  type Subject,
  type UnhealthyPartition,
  withBrokerFacts
} from '@streambus/diagnosis'
import { partitionFor } from '../../coordinator/runtime/coordinator-runtime.ts'
import type { MetadataImage } from '../../metadata/image.ts'
import { effectiveMinInSync, replicationFactorOf } from '../../metadata/min-in-sync.ts'
import { degradedPartitions } from '../../metadata/partition-filters.ts'
import { OFFSETS_TOPIC, PROBE_TOPIC } from '../../metadata/topic-names.ts'
import type { OtherBrokers } from '../../rpc/other-brokers.ts'
import { BrokerCalls } from '../broker-calls.ts'
import type { GatheredResult } from '../cluster-view.ts'
import { LivenessHistory } from './liveness-history.ts'
import { type DiagnosisParts, type FindingsReport, LocalFindings, type LocalFindingsOptions } from './local-findings.ts'

const ROUND_MS = 5_000
/** Callers share a computed diagnosis for this long. It is below ROUND_MS, so that no periodic round is skipped. */
const CACHE_MS = 4_000
/** A caller waits this long for a round, and then gets the previous diagnosis. */
const WAIT_MS = 2_000
const RPC_TIMEOUT_MS = 3_000
/** An older diagnosis is not served. */
const STALE_MS = 30_000
/** An older diagnosis is not sent to other brokers. They then compute their own, before their copy becomes stale. */
const COPY_AGE_MS_MAX = 20_000
/** After a broker stops or starts, new coordinators and leaders need this long to see their clients' problems again. */
const FAILOVER_MS = 75_000

interface DiagnosisCopy {
  readonly diagnosis: Diagnosis
  readonly ageMs: number
}

/** A response is null while the broker is starting or stopping. */
export interface DiagnosisServices {
  listFindings(): Promise<FindingsReport | null>
  describeBrokerFacts(): Promise<BrokerFacts | null>
  /** The facts of each group or queue; empty for one that this broker does not coordinate. */
  describeReaderFacts(subjects: readonly Subject[]): Promise<readonly (readonly string[])[] | null>
  /** The active controller's diagnosis. Null if this broker has no recent copy of it. */
  describeDiagnosis(): Promise<DiagnosisCopy | null>
}

export interface DiagnosisOptions extends LocalFindingsOptions {
  readonly tasks: PeriodicTasks
  readonly others: Pick<OtherBrokers, 'call'>
  /** The findings of the rules that need facts from all brokers. */
  readonly gatheredFindings: () => Promise<
    GatheredResult<readonly Observation[]> & Pick<Diagnosis, 'unmeasuredBrokers'>
  >
  readonly onUpdate: (diagnosis: Diagnosis) => void
}

export class DiagnosisService {
  readonly services: DiagnosisServices
  readonly #options: DiagnosisOptions
  readonly #brokers: BrokerCalls<DiagnosisServices & { wallClock(): Promise<number> }>
  readonly #tracker = new IncidentTracker()
  readonly #liveness = new LivenessHistory()
  readonly #round: SharedResult<void>
  #latest: Diagnosis | null = null
  /** The monotonic time at which `#latest` was computed. Null until the broker is ready. */
  #latestMs: number | null = null
  /** Whether the previous round had a finding about a broker. Only then does a round ask for the brokers' facts. */
  #needsFacts = false
  #task: PeriodicTask | null = null

  constructor(options: DiagnosisOptions) {
    const { view, clock, others } = options
    this.#options = options
    const localFindings = new LocalFindings(options)
    this.services = {
      listFindings: () => localFindings.report(),
      describeBrokerFacts: async () => localFindings.facts(),
      describeReaderFacts: async subjects => localFindings.readerFacts(subjects),
      describeDiagnosis: async () => {
        const { controllerId } = view.cluster()
        if (controllerId === view.brokerId) await this.current()
        const { latest: diagnosis, ageMs } = this
        const isFromController = controllerId === view.brokerId || diagnosis?.computedBy === controllerId
        return diagnosis !== null && isFromController && ageMs <= COPY_AGE_MS_MAX ? { diagnosis, ageMs } : null
      }
    }
    const local = { ...this.services, wallClock: async () => clock.wallMs() }
    this.#brokers = new BrokerCalls({ nodeId: view.brokerId, clock, local, others, timeoutMs: RPC_TIMEOUT_MS })
    this.#round = new SharedResult({ clock, ttlMs: 0, compute: () => this.#refresh() })
  }

  /** The latest diagnosis, however old it is. */
  get latest(): Diagnosis | null {
    return this.#latest
  }

  /** The age of the latest diagnosis or, before the first one, the time since the broker became ready. */
  get ageMs(): number {
    return this.#latestMs === null ? 0 : this.#options.clock.monotonicMs() - this.#latestMs
  }

  /** Null if there is no recent diagnosis. */
  async current(): Promise<Diagnosis | null> {
    await waitAtMost(this.#options.clock, WAIT_MS, this.#round.get().catch(this.#options.onError))
    return this.ageMs > STALE_MS ? null : this.#latest
  }

  /** Starts the periodic rounds. Without them, a round runs only on request. */
  start(): void {
    this.#latestMs ??= this.#options.clock.monotonicMs()
    this.#task = this.#options.tasks.repeat(
      { name: 'diagnosis', isCritical: false, intervalMs: ROUND_MS, isFixedRate: true },
      () => this.#round.get()
    )
  }

  stop(): void {
    this.#task?.stop()
  }

  onMetadata({ brokers }: MetadataImage): void {
    this.#liveness.observe(brokers, this.#options.clock.monotonicMs())
  }

  async #refresh(): Promise<void> {
    const { view, running } = this.#options
    if (running() === null || (this.#latest?.computedBy === view.brokerId && this.ageMs < CACHE_MS)) return
    const { controllerId } = view.cluster()
    const canFetch = controllerId >= 0 && controllerId !== view.brokerId
    const response = canFetch ? await this.#brokers.call(controllerId, 'describeDiagnosis') : null
    if (response === null) return this.#compute()
    this.#adopt(response)
  }

  #adopt({ diagnosis, ageMs }: DiagnosisCopy): void {
    const monotonicMs = this.#options.clock.monotonicMs() - ageMs
    this.#tracker.adopt(diagnosis.incidents, { monotonicMs, wallMs: diagnosis.computedMs })
    this.#publish(diagnosis, monotonicMs)
  }

  /** The controller's diagnosis from one of these brokers, which may reach the controller although this one cannot. */
  async #fetchCopy(brokerIds: readonly number[]): Promise<DiagnosisCopy | undefined> {
    const { view } = this.#options
    if (view.cluster().controllerId === view.brokerId) return undefined
    const otherIds = brokerIds.filter(id => id !== view.brokerId)
    const copies = await Promise.all(otherIds.map(id => this.#brokers.call(id, 'describeDiagnosis')))
    return copies.filter(copy => copy !== null).sort((a, b) => a.ageMs - b.ageMs)[0]
  }

  /** Asks the coordinators for the facts of the groups and queues whose clients have findings. */
  async #withReaderFacts(findings: readonly Observation[], brokerIds: readonly number[]): Promise<Observation[]> {
    const asked = limitPerCause(findings.filter(each => isReader(each) && each.isHint !== true)).findings
    const subjects = asked.map(({ subject }) => subject)
    const calls = asked.length === 0 ? [] : brokerIds.map(id => this.#brokers.call(id, 'describeReaderFacts', subjects))
    const responses = await Promise.all(calls)
    const facts = new Map(asked.map((each, index) => [each, responses.find(all => all?.[index]?.length)?.[index]]))
    return findings.map(each => ({ ...each, evidence: [...each.evidence, ...(facts.get(each) ?? [])] }))
  }

  async #compute(): Promise<void> {
    const { view, clock, running, gatheredFindings } = this.#options
    const [{ reports, facts, clockOffsets, roundTripsMs }, gathered] = await Promise.all([
      this.#queryBrokers(),
      gatheredFindings()
    ])
    const [copy, clientFindings] = await Promise.all([
      this.#fetchCopy([...reports.keys()]),
      this.#withReaderFacts(gathered.value, [...reports.keys()])
    ])
    if (copy !== undefined) return this.#adopt(copy)
    const parts = running()
    if (parts === null) return
    const time = { monotonicMs: clock.monotonicMs(), wallMs: clock.wallMs() }
    const partitions = [...unhealthyPartitions(parts)]
    this.onMetadata(parts.controller.image)
    this.#liveness.recordResponses(id => clockOffsets.has(id) || parts.peers.isInContact(id))
    const brokers = this.#liveness.list(new Set(partitions.flatMap(({ missing }) => missing)), time.monotonicMs)
    const unreachable = brokers.map(({ id }) => id).filter(id => !clockOffsets.has(id))
    const { findings, omitted } = limitPerCause([
      ...(view.cluster().controllerId < 0
        ? quorumFindings({ brokerId: view.brokerId, voters: voterIds(parts), brokers, unreachable })
        : brokers.flatMap(broker => livenessFindings(broker, clockOffsets.has(broker.id)))),
      ...partitionFindings(partitions, brokers, id => inSyncLeadersOf(parts.controller.image, id)),
      ...clockFindings(clockOffsets),
      ...roundTripFindings(view.brokerId, roundTripsMs),
      ...[...reports.values()].flatMap(report => report.findings),
      ...clientFindings
    ])
    const missing = brokers.filter(
      ({ id }) => reports.get(id)?.isComplete !== true || gathered.missingBrokers.includes(id)
    )
    const silentIds = missing.filter(({ state }) => state === 'live').map(({ id }) => id)
    const isUnsettled = silentIds.length > 0 || brokers.some(({ stateAgeMs }) => stateAgeMs < FAILOVER_MS)
    const lostIds = brokers
      .filter(({ id, state }) => state === 'failed' || (state === 'live' && unreachable.includes(id)))
      .map(({ id }) => id)
    const cutOffIds = findings
      .filter(each => each.cause === 'listener-unreachable' && each.severity === 'critical' && isInfrastructure(each))
      .flatMap(each => each.brokers)
    const observations = findings.map(each => withMissingBrokers(each, parts.controller.image, lostIds, cutOffIds))
    const incidents = this.#tracker.update(observations, time, finding =>
      isInfrastructure(finding) ? finding.brokers.some(id => silentIds.includes(id)) : isUnsettled
    )
    this.#needsFacts = observations.some(needsBrokerFacts)
    const awayIds = brokers.filter(({ id, state }) => state !== 'live' || unreachable.includes(id)).map(({ id }) => id)
    const partitionsOf = hostedPartitions(parts, awayIds)
    const clusterFacts = { hasController: view.cluster().controllerId >= 0, brokers, facts, partitionsOf }
    const diagnosis = {
      computedMs: time.wallMs,
      computedBy: view.brokerId,
      missingBrokers: missing.map(({ id }) => id),
      unmeasuredBrokers: gathered.unmeasuredBrokers,
      incidents: incidents.map(each => withBrokerFacts(each, clusterFacts)),
      hints: this.#tracker.hints,
      omitted: [...reports.values()].reduce((sum, report) => sum + report.omitted, omitted)
    }
    this.#publish(diagnosis, time.monotonicMs)
  }

  /** Tests each broker with `wallClock`, which every release serves, so an older one does not seem unresponsive. */
  async #queryBrokers(): Promise<{
    reports: Map<number, FindingsReport>
    facts: Map<number, BrokerFacts>
    clockOffsets: Map<number, number>
    roundTripsMs: Map<number, number>
  }> {
    const { view, clock, running } = this.#options
    // A broker that was fenced because its disk hangs can still report that cause.
    const mayRespond = (id: number): boolean =>
      id === view.brokerId || this.#liveness.seemsStarting(id) || running()?.peers.isInContact(id) === true
    const targets = view.cluster().brokers.filter(({ id, isFenced }) => !isFenced || mayRespond(id))
    const roundTripsMs = new Map<number, number>()
    const facts = new Map<number, BrokerFacts>()
    const responses = await Promise.all(
      targets.map(async ({ id }) => {
        const sentMs = clock.monotonicMs()
        const wallMs = await this.#brokers.call(id, 'wallClock')
        if (wallMs === null) return []
        roundTripsMs.set(id, clock.monotonicMs() - sentMs)
        const offsetMs = wallMs - clock.wallMs()
        const [report, brokerFacts] = await Promise.all([
          this.#brokers.call(id, 'listFindings'),
          this.#needsFacts ? this.#brokers.call(id, 'describeBrokerFacts') : null
        ])
        if (brokerFacts !== null) facts.set(id, brokerFacts)
        return { id, offsetMs, report }
      })
    )
    return {
      reports: new Map(responses.flat().flatMap(({ id, report }) => (report === null ? [] : [[id, report] as const]))),
      clockOffsets: new Map(responses.flat().map(({ id, offsetMs }) => [id, offsetMs])),
      facts,
      roundTripsMs
    }
  }

  #publish(diagnosis: Diagnosis, computedMs: number): void {
    this.#latest = diagnosis
    this.#latestMs = computedMs
    this.#options.onUpdate(diagnosis)
  }
}

/**
 * Adds to a reader's finding the leader and the coordinator for which its clients may be waiting: a broker that is
 * lost, or one that clients cannot reach (`cutOffIds`).
 */
function withMissingBrokers(
  finding: Observation,
  image: MetadataImage,
  lostIds: readonly number[],
  cutOffIds: readonly number[]
): Observation {
  const { subject, record, cause } = finding
  if (!isReader(finding)) return finding
  const offsetsPartitions = image.topicByName(OFFSETS_TOPIC)?.partitions ?? []
  const coordinator = offsetsPartitions[partitionFor(subject.name, offsetsPartitions.length)]
  const source = record === null ? undefined : image.topicByName(record.topic)?.partitions[record.partition]
  const cutOff = cutOffIds.filter(id => id === source?.leader || id === coordinator?.leader)
  // A lost broker's partitions have new leaders by now.
  const stalled = COORDINATOR_STALLS.includes(cause) ? [source, coordinator] : [source]
  const lost = lostIds.filter(id => stalled.some(each => each?.replicas.includes(id)))
  return { ...finding, brokers: [...new Set([...(subject.kind === 'group' ? lost : finding.brokers), ...cutOff])] }
}

function inSyncLeadersOf(image: MetadataImage, id: number): number[] {
  const leaders = new Set<number>()
  for (const { partitions } of image.topics()) {
    for (const { leader, isr } of partitions) if (leader >= 0 && leader !== id && isr.includes(id)) leaders.add(leader)
  }
  return [...leaders].sort((a, b) => a - b)
}

function voterIds({ quorum }: DiagnosisParts): number[] {
  return quorum.status.voters.map(({ nodeId }) => nodeId)
}

function* unhealthyPartitions({ controller, settingsOf }: DiagnosisParts): Generator<UnhealthyPartition> {
  for (const topic of controller.image.topics()) {
    // The probe topic has no user data, and the controller recreates it if a partition is offline.
    if (topic.name === PROBE_TOPIC) continue
    let settings: ReturnType<typeof settingsOf> | undefined
    for (const state of degradedPartitions(topic)) {
      const { index, leader, replicas, isr } = state
      const isOffline = leader < 0
      settings ??= settingsOf(topic)
      const outside = replicas.filter(id => isOffline || !isr.includes(id))
      const adding = outside.filter(id => state.adding?.includes(id))
      const missing = outside.filter(id => !adding.includes(id))
      const minIsr = effectiveMinInSync(settings.minInsyncReplicas, state)
      const limits = { minIsr, replicationFactor: replicationFactorOf(state), isUnderMinIsr: isr.length < minIsr }
      yield { topic: topic.name, index, isOffline, missing, adding, leader, ...limits }
    }
  }
}

/** Returns a function that lists a broker's partitions. It scans the metadata at most once for each broker. */
function hostedPartitions(
  { controller, settingsOf }: DiagnosisParts,
  awayIds: readonly number[]
): (id: number) => readonly HostedPartition[] {
  const byBroker = new Map<number, HostedPartition[]>()
  const scan = (id: number): HostedPartition[] =>
    [...controller.image.topics()].flatMap(topic => {
      const hosted = topic.name === PROBE_TOPIC ? [] : topic.partitions.filter(({ replicas }) => replicas.includes(id))
      if (hosted.length === 0) return []
      const { minInsyncReplicas } = settingsOf(topic)
      return hosted.map(state => ({
        topic: topic.name,
        index: state.index,
        replicationFactor: replicationFactorOf(state),
        minIsr: effectiveMinInSync(minInsyncReplicas, state),
        isOffline: state.leader < 0,
        otherIsrCount: state.leader < 0 ? 0 : state.isr.filter(other => other !== id && !awayIds.includes(other)).length
      }))
    })
  return id => byBroker.get(id) ?? (byBroker.set(id, scan(id)).get(id) as HostedPartition[])
}

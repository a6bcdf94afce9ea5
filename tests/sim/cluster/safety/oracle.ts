// Watches every replica of every partition after each event, and passes the changes to the partitions' histories.
import type { Target } from '../../../faults/safety/damage.ts'
import { labelOf, type PartitionRef } from '../../../faults/safety/session.ts'
import type { IsrProposal, IsrResponse, PartitionImage, TopicImage } from '../../broker-parts.ts'
import { Violation } from '../../kit/violation.ts'
import type { Machine } from '../machine.ts'
import type { Replica, RunningSubsystems } from '../parts.ts'
import type { SimCluster } from '../sim-cluster.ts'
import { PartitionHistory } from './history.ts'

interface Watched {
  readonly id: number
  readonly running: RunningSubsystems
  readonly history: PartitionHistory
}

export interface DiskFault {
  readonly id: number
  /** The fault has changed this file. */
  readonly isDamaged: (target: Target) => boolean
  /** The fault may have removed records of this partition. */
  readonly destroys: (partition: PartitionRef) => boolean
}

export class Oracle {
  readonly #cluster: SimCluster
  readonly #histories = new Map<string, PartitionHistory>()
  readonly #watched = new Map<Replica, Watched>()
  /** The process that last opened a replica, by broker. */
  readonly #processes = new Map<number, RunningSubsystems>()
  readonly #openCounts = new Map<RunningSubsystems, number>()
  readonly #changedHistories = new Set<PartitionHistory>()
  readonly #distrusted = new WeakSet<Replica>()
  #metadataIndex = -1
  #hasHadFault = false
  /** The disk fault since the cluster last healed. There is at most one. */
  fault: DiskFault | null = null
  /** Called after a history's metadata or replicas have changed, before its electable replicas are checked. */
  onChange: (history: PartitionHistory, isNewFault?: boolean) => void = () => {}
  /** Disables the checks when the cluster is replaced by a restored one. */
  isStopped = false
  /** Counts the followers' fetches, and those that failed or began a session. */
  readonly traffic = { fetches: 0, pushes: 0, restarts: 0 }

  constructor(cluster: SimCluster) {
    this.#cluster = cluster
    cluster.loop.afterEach(() => this.observe())
  }

  get histories(): PartitionHistory[] {
    return [...this.#histories.values()]
  }

  /** The id of the broker with the disk fault, or −1 if there is none. */
  get faultyId(): number {
    return this.fault?.id ?? -1
  }

  get hasUncleanElection(): boolean {
    return this.histories.some(({ uncleanEpoch }) => uncleanEpoch >= 0)
  }

  diskFailed(id: number, fault: Omit<DiskFault, 'id'>): void {
    this.fault = { id, ...fault }
    this.#hasHadFault = true
    for (const history of this.#histories.values()) this.onChange(history, true)
  }

  historyOf({ topic, index }: PartitionRef): PartitionHistory {
    const history = this.find(topic.id, index)
    if (history === undefined) throw new Error(`${labelOf({ topic, index })} was never in the metadata`)
    return history
  }

  /** Undefined until the end of the event that creates the partition. */
  find(topicId: string, index: number): PartitionHistory | undefined {
    return this.#histories.get(`${topicId}/${index}`)
  }

  proposed(proposal: IsrProposal, response: Promise<IsrResponse>): void {
    const history = this.find(proposal.topicId, proposal.index)
    if (history === undefined) return
    const withdraw = history.proposals.add(proposal)
    this.#changedHistories.add(history)
    response.then(
      ({ kind }) => kind === 'refused' && withdraw(),
      () => {}
    )
  }

  /** Allows the broker's replicas to lack committed records, whatever the metadata says, until they rejoin the ISR. */
  suspect(id: number): void {
    for (const history of this.#histories.values()) history.stateOf(id).isSuspect = true
  }

  observe(): void {
    if (this.isStopped) return
    const { metadataIndex, machines } = this.#cluster
    if (metadataIndex !== this.#metadataIndex) this.#observeMetadata()
    this.#metadataIndex = metadataIndex
    for (const [replica, watched] of this.#watched) this.#observeReplica(replica, watched)
    for (const machine of machines.values()) this.#findReplicas(machine)
    if (this.#changedHistories.size === 0) return
    for (const history of this.#changedHistories) {
      this.onChange(history)
      history.check()
    }
    this.#changedHistories.clear()
  }

  /** Looks for new replicas only if a file was opened since the last call, which skips most events. */
  #findReplicas({ id, running, disk }: Machine): void {
    if (running === null || this.#openCounts.get(running) === disk.counts.open) return
    this.#openCounts.set(running, disk.counts.open)
    for (const replica of running.partitions.all()) if (!this.#watched.has(replica)) this.#watch(replica, id, running)
  }

  #observeMetadata(): void {
    const { image } = this.#cluster
    for (const history of this.#histories.values()) history.isAbandoned ||= image.wasDeleted(history.topic.id)
    for (const topic of image.topics()) {
      for (const partition of topic.partitions) {
        const history = this.find(topic.id, partition.index) ?? this.#create(topic, partition)
        const { configs } = topic
        history.isUncleanAllowed ||= configs.get('unclean.leader.election.enable') === 'true'
        history.isExpiring ||= configs.has('retention.bytes') || configs.has('remote.storage.enable')
        history.mayLoseUnflushed ||= configs.has('flush.policy')
        history.proposals.update(history.image, partition, image, history.label)
        if (history.image === partition) continue
        history.update(partition)
        this.#changedHistories.add(history)
      }
    }
  }

  #create({ id, name }: TopicImage, image: PartitionImage): PartitionHistory {
    const history = new PartitionHistory({
      topic: { id, name },
      image,
      isOnDisk: (broker, bytes) => this.#cluster.machine(broker).hasStored(bytes),
      isFaulty: broker => broker === this.faultyId
    })
    this.#histories.set(`${id}/${image.index}`, history)
    return history
  }

  #watch(replica: Replica, id: number, running: RunningSubsystems): void {
    const history = this.find(replica.topicId, replica.index)
    // The topic was created and deleted within one event.
    if (history === undefined) return
    if (this.#processes.get(id) !== running) this.#watchProcess(id, running)
    // A disk fault excuses missing records in a corrupt log, but not in the empty log that replaces it.
    const state = history.stateOf(id)
    if (state.closedDamagedBy === running && replica.log.logEndOffset === 0 && !replica.needsRepair)
      state.isSuspect = false
    const watched = { id, running, history }
    this.#watched.set(replica, watched)
    this.#observeReplica(replica, watched)
  }

  #watchProcess(id: number, running: RunningSubsystems): void {
    this.#processes.set(id, running)
    // The new process's recovery may be the first to detect the corruption.
    if (id === this.faultyId) this.suspect(id)
  }

  /** A backup may end at this high watermark, so it must cover the transactions committed during a deletion. */
  #checkMissedCommits({ topicId, log, highWatermark, lastStableOffset }: Replica, { label }: PartitionHistory): void {
    const { commits = [], leaderEpoch = 0 } = this.#cluster.image.topicById(topicId)?.undeletions?.at(-1) ?? {}
    if (commits.length === 0 || log.latestEpoch < leaderEpoch) return
    // A new leader appends the missed markers first.
    const { endOffset } = log.endOffsetForEpoch(leaderEpoch - 1)
    const isMissed = commits.some(({ producerId }) => log.transactionOf(producerId).admission === endOffset)
    if (isMissed && highWatermark <= endOffset && lastStableOffset < highWatermark)
      throw new Violation('BROKEN_CUT', `${label} reports an end offset below the commit marker at ${endOffset}`)
  }

  #observeReplica(replica: Replica, { id, running, history }: Watched): void {
    const state = history.stateOf(id)
    const machine = this.#cluster.machines.get(id)
    // Fails on a false report of corruption, which the replica's resync would otherwise hide.
    const isExplained = this.#hasHadFault || (history.hasHadDeletion && replica.corruption?.name === 'MissingJobs')
    if (replica.corruption !== null && !isExplained && machine?.running === running && !machine.hasDiskErrors)
      throw new Violation('FALSE_DAMAGE', `${history.label} on broker ${id}: ${replica.corruption.message}`)
    if (replica.needsRepair && !replica.isCorrupt && !this.#distrusted.has(replica)) {
      this.#distrusted.add(replica)
      if (!replica.isUnverified || replica.log.logStartOffset < replica.log.logEndOffset)
        throw new Violation('FALSE_DAMAGE', `broker ${id} distrusts ${history.label}, which is verified or has records`)
    }
    const isClosed = replica.isClosed || machine?.running !== running
    // The only replica of a partition has recovered its log, and serves it once that is fsynced.
    const isRecovering =
      replica.isSoleReplica &&
      replica.log.durableEndOffset < replica.highWatermark &&
      machine?.isServing !== true &&
      state.leaderEpoch < 0
    const leadership =
      replica.isLeader && !isClosed && !isRecovering && running.partitions.leaderById(replica.topicId, replica.index)
    if (typeof leadership === 'object' && leadership.isHighWatermarkCurrent) this.#checkMissedCommits(replica, history)
    const formerEpoch = state.leaderEpoch
    if (state.refresh(replica, typeof leadership === 'object' ? leadership.epoch : -1)) {
      history.replicaChanged(state, formerEpoch)
      this.#changedHistories.add(history)
    }
    if (!isClosed) return
    this.#watched.delete(replica)
    state.replica = null
    state.closedDamagedBy = replica.needsResync ? running : null
  }
}

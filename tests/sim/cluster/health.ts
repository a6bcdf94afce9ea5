// Decides whether a simulated cluster has healed: brokers, metadata quorum, ISRs and log ends.
import type { PartitionImage, TopicImage } from '../broker-parts.ts'
import { type Machine, nameOf } from './machine.ts'
import type { RunningSubsystems } from './parts.ts'

export interface HealthOptions {
  /** Partitions that need not heal. */
  readonly isExempt?: (topic: TopicImage, index: number) => boolean
  /** Producers may be writing, so log ends are not compared. */
  readonly isBusy?: boolean
  /** The same for the topics that a mirror copies. */
  readonly isMirrorBusy?: boolean
  /** An unclean election may have lost a marker, so that a transaction stays open. */
  readonly mayHang?: boolean
}

/** Describes why the cluster is unhealthy. Null if it is healthy. */
export function healthProblem(machines: readonly Machine[], options: HealthOptions = {}): string | null {
  const down = machines.find(({ isServing, running }) => !isServing || running === null)
  if (down !== undefined) return `${nameOf(down.id)} does not serve clients`
  const brokers = new Map(machines.map(({ id, running }) => [id, running as RunningSubsystems]))
  const [first] = brokers.values()
  if (first === undefined) return 'there is no broker'
  for (const [id, running] of brokers) {
    const problem = quorumProblem(running, [...brokers.keys()])
    if (problem !== null) return `on ${nameOf(id)}, ${problem}`
    if (running.metadata.knownIndex !== first.metadata.knownIndex) return `the metadata of ${nameOf(id)} differs`
  }
  for (const topic of first.metadata.image.topics()) {
    for (const partition of topic.partitions) {
      if (options.isExempt?.(topic, partition.index) === true) continue
      const problem = isrProblem(partition) ?? replicaProblem(brokers, topic, partition, options)
      if (problem !== null) return `${topic.name}-${partition.index} ${problem}`
    }
  }
  return null
}

function quorumProblem({ quorum, metadata }: RunningSubsystems, ids: readonly number[]): string | null {
  const { voters, learners, leader, commitIndex, lastIndex } = quorum.status
  if (leader === null) return 'there is no active controller'
  if (commitIndex < lastIndex) return 'metadata records are not committed'
  const members = [...voters, ...learners].map(({ nodeId }) => nodeId).toSorted((a, b) => a - b)
  if (members.join() !== ids.join()) return `the metadata quorum has the members ${members.join()}`
  if (voters.length < ids.length - (1 - (ids.length % 2))) return `the metadata quorum has ${voters.length} voters`
  const { brokers } = metadata.image
  if (brokers.size !== ids.length) return `the brokers ${[...brokers.keys()].join()} are registered`
  const fenced = ids.find(id => brokers.get(id)?.isFenced !== false || brokers.get(id)?.isStopping === true)
  return fenced === undefined ? null : `${nameOf(fenced)} is fenced`
}

function isrProblem({ leader, replicas, isr, adding = [], removing = [], directories }: PartitionImage): string | null {
  if (leader < 0) return 'has no leader'
  if (isr.length < replicas.length) return `has the ISR ${isr.join()} of ${replicas.join()}`
  if (adding.length + removing.length > 0) return 'is being reassigned'
  return directories?.includes('') === true ? 'has a replica without a log directory' : null
}

function replicaProblem(
  brokers: ReadonlyMap<number, RunningSubsystems>,
  { name, mirror }: TopicImage,
  { index, leader, replicas }: PartitionImage,
  { isBusy = false, isMirrorBusy = false, mayHang = false }: HealthOptions
): string | null {
  const endOffset = brokers.get(leader)?.partitions.find(name, index)?.log.logEndOffset
  for (const id of replicas) {
    const replica = brokers.get(id)?.partitions.find(name, index)
    if (replica === undefined) return `is offline on ${nameOf(id)}`
    if (replica.needsRepair) return `is corrupt on ${nameOf(id)}`
    const { lastStableOffset, highWatermark, log } = replica
    if (isBusy || (isMirrorBusy && mirror !== undefined)) continue
    if ((mayHang ? highWatermark : lastStableOffset) === endOffset && log.logEndOffset === endOffset) continue
    const has = `LSO ${lastStableOffset}, high watermark ${highWatermark} and log end ${log.logEndOffset}`
    return `has ${has} on ${nameOf(id)}, and log end ${endOffset} on its leader`
  }
  return null
}

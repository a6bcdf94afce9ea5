// The rules for how a command changes a partition's metadata: it makes every required change, and no other.
import type { MetadataImage, PartitionImage, TopicImage } from '../../../broker-parts.ts'
import type { ControllerEvent, IsrChange, LocalMetadata, PartitionName, Reassignment } from '../../parts.ts'
import { completeReplicas } from '../model.ts'

type Commands = LocalMetadata['cluster']

/** The arguments of a controller's command. */
export interface Command {
  readonly event?: ControllerEvent
  readonly registration?: Parameters<Commands['register']>[0]
  readonly state?: Parameters<Commands['changeBrokerState']>[0]
  readonly space?: Parameters<Commands['reportDiskFull']>[0]
  readonly proposals?: readonly IsrChange[]
  readonly reassignments?: readonly Reassignment[]
  /** The partitions of a preferred leader election. */
  readonly preferred?: readonly PartitionName[]
}

export interface Change {
  readonly command: Command
  readonly topic: TopicImage
  readonly before: PartitionImage
  readonly after: PartitionImage
  /** The command's ISR changes that are based on the state `before`. */
  readonly proposals: readonly IsrChange[]
  /** `brokers` and `isLive` reflect the state after the command. */
  readonly brokers: MetadataImage['brokers']
  readonly isLive: (id: number) => boolean
  readonly leavingIds: readonly number[]
  readonly comparesLogs: boolean
  /** Whether the topic has `flush.policy=os`. */
  readonly mayLoseUnflushed: boolean
  /** Throws a Violation that describes the change, unless `condition` holds. */
  readonly rule: (condition: boolean, invariant: string, what: string) => void
}

export function originalReplicas({ replicas, adding = [] }: PartitionImage): number[] {
  return replicas.filter(id => !adding.includes(id))
}

export function checkChange(change: Change): void {
  // The only broker of a cluster registers without partition records.
  if (change.brokers.size === 1 && change.command.registration !== undefined) return
  checkIsr(change)
  checkLeader(change)
  checkPreferredLeader(change)
  checkEligible(change)
  checkRestart(change)
  checkUndeletionEpoch(change)
}

/** A transaction cannot begin in a partition with a lower leader epoch. */
function checkUndeletionEpoch({ topic, after, rule }: Change): void {
  const { leaderEpoch = 0 } = topic.undeletions?.at(-1) ?? {}
  rule(after.leaderEpoch >= leaderEpoch, 'ELECTION', 'the leader epoch is below that of the undeletion')
}

function checkIsr({ before, after, proposals, isLive, rule }: Change): void {
  rule(after.isr.every(isLive), 'ISR_CHANGE', 'the ISR has a broker that is fenced or shutting down')
  const isProposedOut = (id: number): boolean =>
    proposals.some(each => (each.isYielding ? each.nodeId === id : each.isr.every(({ brokerId }) => brokerId !== id)))
  const left = before.isr.filter(id => !after.isr.includes(id) && after.replicas.includes(id))
  rule(left.filter(isLive).every(isProposedOut), 'ISR_CHANGE', 'a live replica leaves the ISR without a proposal')
  const isMoving = (after.adding?.length ?? 0) + (after.removing?.length ?? 0) > 0
  const isKept =
    originalReplicas(after)
      .toSorted((a, b) => a - b)
      .join() ===
    originalReplicas(before)
      .toSorted((a, b) => a - b)
      .join()
  rule(!isMoving || isKept, 'REASSIGNMENT', 'a cancellation would not restore the original replicas')
  const added = originalReplicas(after).filter(id => !originalReplicas(before).includes(id))
  rule(
    added.every(id => after.isr.includes(id)),
    'REASSIGNMENT',
    'it completes before a new replica is in the ISR'
  )
}

function checkLeader({ command, topic, before, after, brokers, rule }: Change): void {
  const isFull = (id: number): boolean => brokers.get(id)?.isFull === true
  const isSame = after.leader === before.leader
  rule(after.leader >= 0 || after.isr.length === 0, 'FAILOVER', 'no member of the ISR is elected')
  const isPreferred = command.event === 'elect_leaders' && after.leader === after.replicas[0]
  const hasCause = !after.isr.includes(before.leader) || isPreferred || isFull(before.leader)
  rule(isSame || hasCause, 'FAILOVER', 'a healthy leader is replaced')
  const isDecided = after.partitionEpoch > before.partitionEpoch || command.space?.nodeId === after.leader
  rule(!isDecided || !isFull(after.leader) || after.isr.every(isFull), 'FAILOVER', 'a broker with a full disk leads')
  const hasRemoved = after.leader >= 0 && before.replicas.some(id => !after.replicas.includes(id))
  const isNewEpoch = after.leaderEpoch > before.leaderEpoch
  const isPromotion = isNewEpoch && command.event === 'change_mirror' && topic.mirror !== undefined
  const hasEpochCause = !isSame || hasRemoved || isPromotion
  rule(isNewEpoch === hasEpochCause, 'LEADER_EPOCH', 'an epoch begins with a new leader or a removed replica')
  const hasLogStart = ({ logStart, leaderEpoch }: PartitionImage): boolean => logStart?.leaderEpoch === leaderEpoch
  rule(!isSame || hasLogStart(after) === hasLogStart(before), 'LEADER_EPOCH', 'the log start of the election changes')
}

function checkPreferredLeader({ command, topic, before, after, brokers, rule }: Change): void {
  if (command.preferred?.some(({ topicId, index }) => topicId === topic.id && index === before.index) !== true) return
  const [id = -1] = before.replicas
  const canLead = after.isr.includes(id) && brokers.get(id)?.isFull !== true
  rule(!canLead || after.leader === id, 'ELECTION', 'the preferred leader is in the ISR, but is not elected')
}

function checkEligible({ command, before, after, comparesLogs, rule }: Change): void {
  const { eligible = [], unverified = [] } = after
  const isConsistent = unverified.every(id => eligible.includes(id)) && eligible.every(id => !after.isr.includes(id))
  rule(isConsistent, 'ELR', 'the ISR, the ELR and its unverified members contradict each other')
  const { state, reassignments } = command
  const released = completeReplicas(before).filter(id => !completeReplicas(after).includes(id))
  if (comparesLogs && reassignments !== undefined)
    rule(!released.some(id => after.replicas.includes(id)), 'ELR', 'a reassignment releases an eligible replica')
  if (state === undefined || (!comparesLogs && after.isr.length > 0)) return
  // After a crash of all brokers, the remaining ISR members are dead too, and one of their disks may be lost.
  const mayRelease = state.isOnlyFailure === true ? after.isr.length > 1 : state.isStopping && !state.isFenced
  const isKept = released.length === 0
  rule(isKept || (mayRelease && after.isr.length > 0), 'ELR', 'a failed replica is released without its leader')
}

function checkRestart({
  command: { registration },
  before,
  after,
  comparesLogs,
  mayLoseUnflushed,
  rule
}: Change): void {
  const { nodeId = -1, isClean = true, directoryIds } = registration ?? {}
  const { eligible = [], unverified = [] } = after
  const isInDoubt = (id: number): boolean =>
    before.unverified?.includes(id) === true || (id === nodeId && !isClean && comparesLogs)
  const isExact = eligible.every(id => unverified.includes(id) === isInDoubt(id))
  rule(isExact, 'ELR', 'the unverified replicas are not those that have crashed')
  if (!completeReplicas(before).includes(nodeId)) return
  const directory = before.directories?.[before.replicas.indexOf(nodeId)] ?? ''
  const hasLostDirectory = directory !== '' && directoryIds?.includes(directory) === false
  const hasLostRecords = hasLostDirectory || (!isClean && mayLoseUnflushed && !comparesLogs)
  if (hasLostRecords && completeReplicas(before).length > 1)
    rule(!eligible.includes(nodeId), 'ELR', 'a replica that has lost records stays eligible')
  else if (comparesLogs || after.isr.length === 0)
    rule(eligible.includes(nodeId), 'ELR', 'a restart makes a replica ineligible')
}

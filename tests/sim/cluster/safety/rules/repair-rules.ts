// The rules for the AlterPartition requests with which a replica leaves the ISR or yields its leadership.
import { holds } from '../../../kit/violation.ts'
import { nameOf } from '../../machine.ts'
import type { IsrChange, Replica } from '../../parts.ts'
import { intercept, type WatchedBroker } from './watched-broker.ts'

/** Checks a request at the moment when its broker creates it. */
export function checkResignation({ machine, local }: WatchedBroker, change: IsrChange): void {
  const { topicId, index, isr, partitionEpoch, isYielding = false } = change
  const isLeavingIsr = !isr.some(({ brokerId }) => brokerId === machine.id)
  if (!isLeavingIsr && !isYielding) return
  const topic = local.store.image.topicById(topicId)
  const rule = (condition: boolean, what: string): void =>
    holds(condition, 'REPAIR', () => `as a replica of ${topic?.name}-${index}, ${nameOf(machine.id)} ${what}`)
  rule(!isLeavingIsr || !isYielding, 'leaves the ISR in a request that only yields the leadership')

  const partition = topic?.partitions[index]
  const partitions = machine.running?.partitions
  if (partitions === undefined || partition?.partitionEpoch !== partitionEpoch) return
  rule(partition.leader >= 0, 'resigns during an election, which may need its records')
  const isLeader = partition.leader === machine.id
  const replica = [...partitions.all()].find(each => each.topicId === topicId && each.index === index)
  if (replica === undefined) {
    const isLossAccepted = isLeader && partition.isr.length === 1 && partition.uncleanEpoch === partition.leaderEpoch
    rule(!isLossAccepted, 'resigns although an unclean election has accepted the loss of its log')
  } else if (isLeavingIsr) {
    rule(isr.length > 0, 'resigns although it has the only readable log in the ISR')
    const mayBeProposed = !isLeader && ['fetching', 'withdrawing'].includes(replica.repairState)
    rule(!mayBeProposed, 'resigns before the leader has received its report of an empty log')
  }
}

/** A late fetch response must not undo a corrupt follower's resignation from the ISR. */
export function watchResignations({ replication, machine, check }: WatchedBroker): void {
  const watched = new WeakSet<Replica>()
  const watch = (replica: Replica): void => {
    watched.add(replica)
    intercept(replica, 'confirmWithdrawal', confirm => {
      const hadResigned = replica.repairState === 'resigned'
      confirm()
      const what = `broker ${machine.id} forgets that its replica of ${replica.topic}-${replica.index} has resigned`
      check(() => holds(!hadResigned || replica.repairState === 'resigned', 'FOLLOWER', () => what))
    })
  }
  intercept(replication, 'follow', (follow, replica, ...leader) => {
    if (!watched.has(replica)) watch(replica)
    follow(replica, ...leader)
  })
}

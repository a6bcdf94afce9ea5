// The rule for the repair of a corrupt follower: a late fetch response does not undo its resignation from the ISR.
import { holds } from '../../../kit/violation.ts'
import type { Replica } from '../../parts.ts'
import { intercept, type WatchedBroker } from './watched-broker.ts'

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

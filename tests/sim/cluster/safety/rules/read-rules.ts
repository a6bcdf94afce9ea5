// The rule for a log that has lost a range which another replica may have: reads stop there, and only there.
import { isUnreadable } from '@streambus/storage-log'
import { holds } from '../../../kit/violation.ts'
import { nameOf } from '../../machine.ts'
import { LostRangeError, type Replica } from '../../parts.ts'
import { intercept, type WatchedBroker } from './watched-broker.ts'

/** Reads each offset once, the first time that a replica with a known lost range has no leader to follow. */
export function watchLostRanges({ replication, machine, check }: WatchedBroker): void {
  const checked = new WeakSet<Replica>()
  intercept(replication, 'unfollow', (unfollow, replica) => {
    unfollow(replica)
    const { log, topic, index, isSoleReplica, isClosed, needsRepair } = replica
    if (checked.has(replica) || isSoleReplica || isClosed || !needsRepair || log.lostRanges.length === 0) return
    checked.add(replica)
    check(() => {
      for (let offset = replica.sharedLogStart; offset < log.logEndOffset; offset++) {
        const problem = readProblem(replica, offset)
        const what = `on ${nameOf(machine.id)}, a read of ${topic}-${index} from offset ${offset} ${problem}`
        holds(problem === null, 'LOST_RANGE', () => `${what}; it has lost ${JSON.stringify(log.lostRanges)}`)
      }
    })
  })
}

function readProblem(replica: Replica, fromOffset: number): string | null {
  const { log, settings } = replica
  const { logEndOffset: untilOffset } = log
  const lostFrom = log.lostRanges.find(range => fromOffset < range.untilOffset)?.fromOffset ?? untilOffset
  try {
    const read = replica.read({ fromOffset, untilOffset, bytesMax: 1 << 16, minOneBatch: true, bytesAtOnce: 1 << 16 })
    const isEmpty = read.buffer === null
    read.release()
    if (isEmpty) return lostFrom < untilOffset ? 'gets neither records nor an error' : null
    return read.nextOffset > lostFrom ? 'skips the range' : null
  } catch (error) {
    if (!isUnreadable(error)) throw error
    // In a compacted log, the offsets before the range may be a gap.
    const mayStop = settings.isCompacted ? lostFrom < untilOffset : lostFrom <= fromOffset
    return mayStop || !(error instanceof LostRangeError) ? null : 'is refused'
  }
}

// Finds the followers that have deleted unfinished jobs which their leader still has, and makes them resync.
import { DataAccessError, type PartitionReader } from '../../partition-access/partition-access.ts'
import type { Worklist } from '../../replica/active-replicas.ts'
import { isTiered } from '../../replica/bounds/bounds.ts'
import { waitsForJobs } from '../../replica/bounds/limits.ts'
import type { Replica } from '../../replica/replica.ts'
import { type FinishedOffsetsOptions, finishedOffsets } from './finished-offsets.ts'

/** Keeps an unreachable leader from delaying the checks of other partitions. */
const LEADER_TIMEOUT_MS = 1_000

export interface FollowerCheckOptions extends FinishedOffsetsOptions {
  readonly reader: Pick<PartitionReader, 'offsets'>
}

class MissingJobs extends Error {
  override readonly name = 'MissingJobs'
}

/**
 * Checks each follower once per leader epoch. That is enough, because while a topic keeps its jobs, a follower only
 * adopts its leader's log start. It can have deleted more before the topic had that setting, under release 0.3.0 on a
 * full disk, or for a DeleteRecords request that a failover has interrupted.
 */
export class FollowerCheck {
  readonly #options: FollowerCheckOptions
  readonly #worklist: Worklist<Replica>
  readonly #checkedEpochs = new WeakMap<Replica, number>()

  constructor(options: FollowerCheckOptions, worklist: Worklist<Replica>) {
    this.#options = options
    this.#worklist = worklist
  }

  async run(): Promise<void> {
    const due: Replica[] = []
    for (const replica of this.#worklist) {
      if (!mayLackJobs(replica)) this.#checkedEpochs.delete(replica)
      if (mayLackJobs(replica) && this.#checkedEpochs.get(replica) !== replica.leaderEpoch) due.push(replica)
      else this.#worklist.settle(replica)
    }
    const byTopic = Map.groupBy(due, ({ topic }) => topic)
    await Promise.all(Array.from(byTopic, ([topic, replicas]) => this.#checkTopic(topic, replicas)))
  }

  /** A replica whose leader or coordinators do not respond stays on the worklist. */
  async #checkTopic(topic: string, replicas: readonly Replica[]): Promise<void> {
    // Read the local log starts first, because they follow the leader's.
    const followers = replicas.map(replica => {
      return { replica, leaderEpoch: replica.leaderEpoch, startOffset: replica.log.logStartOffset }
    })
    const request = { topic, partitions: replicas.map(({ index }) => index), timestamp: null }
    const leaders = await this.#options.reader.offsets(request, { timeoutMs: LEADER_TIMEOUT_MS })
    const shorter = followers.filter(({ replica, leaderEpoch, startOffset }, index) => {
      const leader = leaders[index]
      if (leader === undefined || leader instanceof DataAccessError) return false
      if (leader.logStartOffset >= startOffset) this.#checkedEpochs.set(replica, leaderEpoch)
      return leader.logStartOffset < startOffset
    })
    // A former leader may have deleted finished jobs just before its failover, which needs no resync.
    const finished = await finishedOffsets(
      this.#options,
      shorter.map(({ replica }) => replica)
    )
    for (const [index, { replica, leaderEpoch, startOffset }] of shorter.entries()) {
      const { offset = 0, holder = 'unknown' } = finished[index] ?? {}
      if (holder === 'unknown' || replica.isClosed || replica.leaderEpoch !== leaderEpoch) continue
      this.#checkedEpochs.set(replica, leaderEpoch)
      if (offset >= startOffset || replica.log.logStartOffset !== startOffset) continue
      const problem = `it has deleted unfinished jobs below offset ${startOffset}, which its leader still has`
      replica.markCorrupt(new MissingJobs(problem), startOffset + 1)
    }
  }
}

/** A tiered partition keeps its old jobs in the object store. */
function mayLackJobs({ limits, isLeader, hasOtherIsrMember, log, settings, remote }: Replica): boolean {
  return waitsForJobs(limits) && !isLeader && hasOtherIsrMember && log.logStartOffset > 0 && !isTiered(settings, remote)
}

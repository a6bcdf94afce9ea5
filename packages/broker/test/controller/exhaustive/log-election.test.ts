import { describe } from 'vitest'
import { electByLogs } from '../../../src/controller/log-election.ts'
import type { PartitionImage } from '../../../src/metadata/image.ts'
import type { LogCondition, LogReport } from '../../../src/rpc/log-report.ts'
import {
  committedOf,
  commonPrefix,
  type History,
  histories,
  LEADER_EPOCH_MAX,
  type ModelLog,
  viewOf
} from './histories.ts'
import { completeReplicas, EVERY_TRANSITION, isUnclean, REPLICAS, type Transition } from './partitions.ts'
import { subsets, testAll } from './properties.ts'

/** `shortened`: the log has lost its tail, and its broker has not noticed. */
type Disk = 'good' | 'shortened' | 'damaged' | 'unreadable' | 'offline'

/** A replica after all brokers have stopped. `records` is what its disk still has. */
interface Survivor extends ModelLog {
  readonly nodeId: number
  readonly disk: Disk
}

/** How the brokers have stopped, and the topic's settings. */
interface Mode {
  /** After a graceful shutdown a good disk is verified and the high watermark is current; after a crash, neither. */
  readonly isGraceful: boolean
  readonly mayLoseUnflushed: boolean
  readonly isUncleanAllowed: boolean
  /** The former leader, if it has resigned. */
  readonly avoided?: number
}

const MODES: readonly Mode[] = [
  { isGraceful: false, mayLoseUnflushed: false, isUncleanAllowed: false },
  { isGraceful: true, mayLoseUnflushed: false, isUncleanAllowed: false },
  { isGraceful: false, mayLoseUnflushed: true, isUncleanAllowed: true }
]

interface Case extends Transition {
  readonly committed: string
  readonly replicas: readonly Survivor[]
  readonly mode: Mode
  readonly responders: readonly Survivor[]
  readonly winner: Survivor | undefined
}

/** Yields the case with no bad disk, then each disk fault of each responding replica. Other disks do not matter. */
function* withBadDisk({ logs }: History, responding: readonly number[]): Generator<readonly Survivor[]> {
  const good = logs.map((log, at): Survivor => ({ nodeId: at + 1, disk: 'good', ...log }))
  yield good
  for (const [at, replica] of good.entries()) {
    if (!responding.includes(at)) continue
    for (let end = replica.start; end < replica.records.length; end++) {
      const records = replica.records.slice(0, end)
      for (const disk of ['shortened', 'damaged'] as const) yield good.with(at, { ...replica, disk, records })
    }
    if (replica.start < replica.records.length) {
      for (const disk of ['damaged', 'unreadable'] as const) yield good.with(at, { ...replica, disk })
    }
    for (const disk of ['unreadable', 'offline'] as const)
      yield good.with(at, { ...replica, disk, records: '', start: 0 })
  }
}

function reportOf({ records, start, disk, isComplete }: Survivor, committed: string, { isGraceful }: Mode): LogReport {
  const retained = records
    .slice(start)
    .split('')
    .map((epoch, at) => [Number(epoch), start + at] as const)
  const end = { lastEpoch: retained.at(-1)?.[0] ?? -1, endOffset: records.length }
  if (disk === 'unreadable' || disk === 'offline') return { condition: disk, ...end, highWatermark: 0, epochs: [] }
  // A graceful restart after a crash verifies a shortened log, too. Only the metadata's `unverified` shows the crash.
  const undamaged: LogCondition = isGraceful && (disk === 'good' || isComplete) ? 'verified' : 'intact'
  return {
    condition: disk === 'damaged' ? disk : undamaged,
    ...end,
    ...(retained.length === 0 && start > 0 && { deletedEpoch: Number(records.at(-1)) }),
    logStartOffset: start,
    highWatermark: Math.max(start, isGraceful ? commonPrefix(records, committed).length : 0),
    epochs: retained.filter(([epoch], at) => epoch !== retained[at - 1]?.[0])
  }
}

function partitionOf(replicas: readonly Survivor[], { uncleanEpoch, kept }: History): PartitionImage {
  const eligible = replicas.filter(({ isComplete }) => isComplete)
  return {
    index: 0,
    leader: -1,
    leaderEpoch: LEADER_EPOCH_MAX + 1,
    partitionEpoch: 9,
    replicas: REPLICAS,
    isr: [],
    eligible: eligible.map(({ nodeId }) => nodeId),
    unverified: eligible.filter(({ disk }) => disk === 'shortened').map(({ nodeId }) => nodeId),
    ...(uncleanEpoch >= 0 && { uncleanEpoch }),
    ...(kept !== undefined && {
      uncleanEnd: { leaderEpoch: uncleanEpoch, lastEpoch: Number(kept.at(-1)), endOffset: kept.length }
    })
  }
}

function* cases(modes: readonly Mode[]): Generator<Case> {
  const seen = new Set<string>()
  for (const history of histories()) {
    for (const responding of subsets([0, 1, 2]).slice(1)) {
      const view = viewOf(history, responding)
      if (!seen.has(view)) yield* elections(history, responding, modes)
      seen.add(view)
    }
  }
}

/** `responding`: the indexes of the replicas that report their logs. */
function* elections(history: History, responding: readonly number[], modes: readonly Mode[]): Generator<Case> {
  const committed = committedOf(history)
  for (const replicas of withBadDisk(history, responding)) {
    const before = partitionOf(replicas, history)
    const responders = replicas.filter((_, at) => responding.includes(at))
    for (const mode of modes) {
      const { mayLoseUnflushed, isUncleanAllowed, avoided } = mode
      const reports = new Map(responders.map(replica => [replica.nodeId, reportOf(replica, committed, mode)]))
      const after = electByLogs(before, {
        reports,
        isRemoved: () => false,
        mayLoseUnflushed,
        isUncleanAllowed,
        avoided
      })
      yield { committed, replicas, mode, responders, before, after, winner: replicas[after.leader - 1] }
    }
  }
}

const isReadable = ({ disk }: Survivor): boolean => disk !== 'unreadable' && disk !== 'offline'
const isOnline = ({ disk }: Survivor): boolean => disk !== 'offline'
const seemsIntact = ({ disk }: Survivor): boolean => disk === 'good' || disk === 'shortened'
const isGoodAndEligible = ({ disk, isComplete }: Survivor): boolean => isComplete && disk === 'good'
const isElected = ({ winner }: Case): boolean => winner !== undefined
const isClean = (each: Case): boolean => isElected(each) && !isUnclean(each)
const haveAllResponded = ({ responders }: Case): boolean => responders.length === REPLICAS.length
const eligibleAmong = (replicas: readonly Survivor[]): Survivor[] => replicas.filter(({ isComplete }) => isComplete)

/** The offset from which the new leader serves records. */
function servedFrom({ winner, after }: Case): number {
  return Math.max(winner?.start ?? 0, after.logStart?.leaderEpoch === after.leaderEpoch ? after.logStart.offset : 0)
}

/** The winner serves each committed record that no leader has deleted, serves no other there, and reuses no offset. */
function keepsCommitted(each: Case): boolean {
  const { winner, committed } = each
  const from = servedFrom(each)
  if (winner === undefined || !isReadable(winner) || winner.records.length < committed.length) return false
  return (
    from <= Math.max(...each.replicas.map(({ start }) => start)) &&
    winner.records.slice(from, committed.length) === committed.slice(from)
  )
}

/**
 * The only eligible replica has a bad disk, but another replica has exactly the committed records. No log contradicts
 * them, and the last one is not older than an unclean election: otherwise no report shows which were committed.
 */
function hasOnlyIneligibleCopy({ replicas, committed, before }: Case): boolean {
  const isFromLatestHistory = Number(committed.at(-1) ?? -1) >= (before.uncleanEpoch ?? -1)
  if (replicas.some(isGoodAndEligible) || !isFromLatestHistory) return false
  const hasCopy = replicas.some(({ disk, records }) => disk === 'good' && records === committed)
  return hasCopy && replicas.every(({ records }) => committed.startsWith(records))
}

const isCleanWithGoodCopy = (each: Case): boolean => isClean(each) && each.replicas.some(isGoodAndEligible)
const isCleanWithIneligibleCopy = (each: Case): boolean => isClean(each) && hasOnlyIneligibleCopy(each)
const hasCommittedHistory = ({ winner, committed }: Case): boolean => winner?.records.startsWith(committed) === true

describe('electByLogs', () => {
  testAll<Case>(() => cases(MODES), {
    ...EVERY_TRANSITION,
    'the winner has responded, and its log directory is online': {
      when: isElected,
      holds: ({ winner, responders }) => responders.some(each => each === winner && each.disk !== 'offline')
    },
    'if an eligible replica has a good disk, a clean winner has every committed record and none that contradicts one': {
      when: isCleanWithGoodCopy,
      holds: keepsCommitted
    },
    'if an eligible replica has a good disk, a clean winner has never diverged from the committed records': {
      when: isCleanWithGoodCopy,
      holds: hasCommittedHistory
    },
    'if an eligible replica has a good disk, an election is unclean only if that is allowed': {
      when: each => isUnclean(each) && each.replicas.some(isGoodAndEligible),
      holds: ({ mode }) => mode.isUncleanAllowed
    },
    'if only an ineligible replica has all committed records, a clean winner has them too': {
      when: each => isCleanWithIneligibleCopy(each) && !each.mode.mayLoseUnflushed,
      holds: keepsCommitted
    },
    'without a write since an unclean election, a whole copy wins against the only eligible log if that is short': {
      when: each =>
        isClean(each) &&
        each.committed.length === each.before.uncleanEnd?.endOffset &&
        eligibleAmong(each.replicas).every(({ disk }) => disk === 'shortened') &&
        each.replicas.some(({ records, start }) => records === each.committed && start === 0),
      holds: keepsCommitted
    },
    'with flush.policy=os too, one crashed replica is not elected cleanly by itself': {
      when: each => each.mode.mayLoseUnflushed && each.responders.length === 1,
      holds: each => !isClean(each)
    },
    'one crashed replica is not elected by itself': {
      when: ({ mode, responders }) => !mode.mayLoseUnflushed && !mode.isGraceful && responders.length === 1,
      holds: each => !isElected(each)
    },
    'an empty log from before an unclean election does not win against an eligible replica with records': {
      when: each =>
        isElected(each) &&
        each.before.uncleanEpoch !== undefined &&
        eligibleAmong(each.responders).some(log => isReadable(log) && log.start < log.records.length),
      holds: ({ winner, committed }) =>
        winner !== undefined && (winner.start < winner.records.length || committed.startsWith(winner.records))
    },
    'a clean winner serves no record that every eligible replica has deleted': {
      when: isClean,
      holds: each => servedFrom(each) >= Math.min(...eligibleAmong(each.replicas).map(({ start }) => start))
    },
    'besides the winner, only eligible replicas without a known fault stay complete, and none after an unclean election':
      {
        when: isElected,
        holds: each =>
          each.replicas.every(
            replica =>
              replica === each.winner ||
              !completeReplicas(each.after).includes(replica.nodeId) ||
              (!isUnclean(each) && replica.isComplete && (seemsIntact(replica) || !each.responders.includes(replica)))
          )
      },
    'an eligible replica that shut down gracefully suffices': {
      when: ({ mode, responders }) => mode.isGraceful && responders.some(isGoodAndEligible),
      holds: isClean
    },
    'two eligible replicas suffice if their logs can be opened': {
      when: ({ mode, responders }) => !mode.mayLoseUnflushed && eligibleAmong(responders).filter(isOnline).length >= 2,
      holds: isClean
    },
    'after a crash, an eligible log that cannot be opened does not vouch for the other one': {
      when: ({ mode, replicas }) =>
        !mode.isGraceful && eligibleAmong(replicas).length === 2 && !eligibleAmong(replicas).every(isOnline),
      holds: each => !isClean(each)
    },
    'after a crash with flush.policy=os, a clean election waits for every eligible replica': {
      when: each => each.mode.mayLoseUnflushed && isClean(each),
      holds: ({ replicas, responders }) => eligibleAmong(responders).length === eligibleAmong(replicas).length
    },
    'all replicas suffice if an eligible one is readable, and none is offline': {
      when: each =>
        haveAllResponded(each) &&
        eligibleAmong(each.replicas).every(isOnline) &&
        eligibleAmong(each.replicas).some(isReadable),
      holds: isElected
    },
    'all replicas suffice if the eligible one is unreadable and another has the same records': {
      when: each =>
        haveAllResponded(each) &&
        eligibleAmong(each.replicas).every(
          ({ disk, records, start }) =>
            disk === 'unreadable' &&
            each.replicas.some(other => other.disk === 'good' && other.records === records && other.start === start)
        ),
      holds: isElected
    },
    'no replica is elected automatically while the only eligible one is offline or has not responded': {
      when: ({ mode, responders }) =>
        !mode.isUncleanAllowed && eligibleAmong(responders).every(({ disk }) => disk === 'offline'),
      holds: each => !isElected(each)
    },
    'if unclean elections are allowed, one readable replica with records suffices': {
      when: ({ mode, responders }) =>
        mode.isUncleanAllowed && responders.some(each => isReadable(each) && each.records.length > each.start),
      holds: isElected
    },
    'a replica that has never had a record and is not eligible waits for all others': {
      when: each => !haveAllResponded(each) && each.responders.every(one => one.records === '' && !one.isComplete),
      holds: each => !isElected(each)
    }
  })
})

describe('electByLogs after a leader has yielded', () => {
  // The brokers keep running, so their reports are those of a graceful shutdown.
  const mode = { isGraceful: true, mayLoseUnflushed: false, isUncleanAllowed: false, avoided: 1 }
  const successorsOf = ({ responders }: Case): Survivor[] =>
    responders.filter(each => isGoodAndEligible(each) && each.nodeId !== mode.avoided)
  testAll<Case>(() => cases([mode]), {
    ...EVERY_TRANSITION,
    'another eligible replica with a good disk wins, even if the log of the former leader is longer': {
      when: each => successorsOf(each).length > 0,
      holds: each => successorsOf(each).some(successor => successor === each.winner)
    },
    'an eligible replica with a good disk suffices for a clean election, even if it is the former leader': {
      when: ({ responders }) => responders.some(isGoodAndEligible),
      holds: isClean
    },
    'if an eligible replica has a good disk, a clean winner has every committed record': {
      when: isCleanWithGoodCopy,
      holds: each => keepsCommitted(each) && hasCommittedHistory(each)
    }
  })
})

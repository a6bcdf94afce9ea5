// The rules for an election that compares logs: it waits for enough reports to tolerate one bad disk, and no longer.

import { holds } from '../../../kit/violation.ts'
import type { LogReport } from '../../parts.ts'
import type { Change } from './partition-rules.ts'
import { intercept, type WatchedBroker } from './watched-broker.ts'

/** Checks each log report, and the state of the replica that it describes. */
export function watchReports({ replication, local, oracle, machine, check }: WatchedBroker): void {
  intercept(replication, 'describeLog', (describe, topicId, index) => {
    const report = describe(topicId, index)
    const replica = oracle.find(topicId, index)?.stateOf(machine.id).replica
    if (report === null || replica == null) return report
    const rule = (condition: boolean, what: string): void =>
      check(() => holds(condition, 'ELECTION', () => `broker ${machine.id} ${what}: ${JSON.stringify(report)}`))
    // Such a doubt would delay the election.
    rule(
      !replica.wasInIsr || report.condition !== 'intact',
      'doubts a log that has been in the ISR since it was opened'
    )
    rule(
      report.epochs.every(([, startOffset]) => startOffset >= 0 && startOffset < report.endOffset),
      'reports a leader epoch that starts at an offset that its log never had'
    )
    if (replica.isClosed || !machine.isServing) return report
    rule(!replica.isLeader, 'acts as the leader of a leaderless partition')
    const topic = local.store.image.topicById(topicId)
    // An undeletion also makes the replicas of running brokers unverified, and they apply it later than the image.
    if (topic?.undeletions !== undefined) return report
    const { unverified = [] } = topic?.partitions[index] ?? {}
    rule(replica.isUnverified || !unverified.includes(machine.id), 'trusts a log that the controller doubts')
    return report
  })
}

export function checkElection(broker: WatchedBroker, change: Change, reports: ReadonlyMap<number, LogReport>): void {
  const { before, after, topic, mayLoseUnflushed } = change
  const { replicas, unverified = [], adding = [] } = before
  const notLost = before.eligible?.filter(id => reports.get(id)?.isDirectoryLost !== true) ?? []
  const eligible = notLost.length > 0 ? notLost : (before.eligible ?? [])
  const rule = (condition: boolean, what: string): void =>
    change.rule(condition, 'ELECTION', condition ? '' : `${what}, with the reports ${JSON.stringify([...reports])}`)
  rule(before.leader < 0, 'logs are compared although there is a leader')
  // For any other event, the controller's own invariants reject a clean winner from outside the ELR.
  rule(change.command.event === 'recover_leaders', 'logs are compared outside a leader recovery')
  const conditionOf = (id: number): LogReport['condition'] | undefined => {
    const { lastEpoch = -1, condition } = reports.get(id) ?? {}
    return lastEpoch > before.leaderEpoch ? 'unreadable' : condition
  }
  const isIntact = (id: number): boolean => conditionOf(id) === 'verified' || conditionOf(id) === 'intact'
  const isKnown = (id: number): boolean => (conditionOf(id) ?? 'offline') !== 'offline'
  const awaited = replicas.filter(id => eligible.includes(id) || !adding.includes(id))
  const haveAllReported = awaited.every(id => reports.has(id) || broker.peers.isRemoved(id))
  const intact = eligible.filter(isIntact)
  const proven = intact.filter(id => conditionOf(id) === 'verified' && !unverified.includes(id))
  const isProven = proven.length > 0
  const history = broker.oracle.find(topic.id, before.index)
  const isShort = (id: number): boolean => (reports.get(id)?.endOffset ?? 0) < (history?.requiredEnd(before) ?? 0)
  rule(!proven.some(isShort), 'a log that has lost committed records counts as verified')
  const isCompared = eligible.filter(isKnown).length >= Math.max(2, mayLoseUnflushed ? eligible.length : 0)
  const isDecided = isCompared && !isUndecidable(change, reports, intact, replicas.filter(isIntact))
  const isSafe =
    intact.length > 0 &&
    (isProven || isDecided || (haveAllReported && eligible.every(id => conditionOf(id) !== 'offline')))
  const isUnclean = after.uncleanEpoch !== before.uncleanEpoch
  // A rolled-back disk may have other records than the committed ones. The history checks an election of such a log.
  const diverged = intact.filter(id => history?.divergenceOf(id) !== undefined)
  if (intact.length > 0 && diverged.length === intact.length && (after.leader < 0 || isUnclean)) return
  if (after.leader < 0) return rule(!isSafe, 'a safe election is not held')
  const isKept = (id: number): boolean => after.eligible?.includes(id) === true
  rule(
    eligible.every(id => !isKept(id) || !reports.has(id) || isIntact(id)),
    'a damaged replica stays eligible'
  )
  if (isSafe) {
    rule(!isUnclean && isIntact(after.leader), 'an intact eligible replica is passed over')
    return checkWinner(
      change,
      reports,
      { intact, proven, diverged, others: isProven ? [] : replicas.filter(isIntact) },
      rule
    )
  }
  if (isUnclean && history?.isUncleanAllowed !== false) return rule(!isStaleWinner(change, reports), 'a stale log wins')
  rule(haveAllReported && eligible.every(isKnown), 'a leader is elected while a longer log may be down')
  rule(
    history?.isUncleanAllowed !== false || replicas.every(id => conditionOf(id) !== 'offline'),
    'a damaged log wins while a complete one may be offline'
  )
  const isCorruptElrMember = eligible.includes(after.leader) && conditionOf(after.leader) === 'damaged'
  rule(isUnclean !== isCorruptElrMember, 'followers keep their logs only for a damaged leader that was eligible')
}

/**
 * After an unclean election, one of two eligible logs is empty, has no leader epoch and ends beyond the other one's
 * records. No log with records from after that election confirms its end.
 */
function isUndecidable(
  { before: { uncleanEpoch } }: Change,
  reports: ReadonlyMap<number, LogReport>,
  eligible: readonly number[],
  replicas: readonly number[]
): boolean {
  const logOf = (id: number): LogReport => reports.get(id) as LogReport
  const epochOf = (log: LogReport): number => log.deletedEpoch ?? log.lastEpoch
  const empty = eligible.map(logOf).find(log => epochOf(log) < 0)
  if (uncleanEpoch === undefined || empty === undefined || eligible.length !== 2) return false
  const isConfirmed = replicas.map(logOf).some(log => epochOf(log) >= uncleanEpoch && log.endOffset >= empty.endOffset)
  return !isConfirmed && eligible.map(logOf).some(log => log.lastEpoch >= 0 && log.endOffset < empty.endOffset)
}

/** The winner was emptied before the previous unclean election, and another replica has records that survived it. */
function isStaleWinner({ before, after }: Change, reports: ReadonlyMap<number, LogReport>): boolean {
  const { uncleanEpoch = -1, eligible = [], leaderEpoch } = before
  const { lastEpoch, deletedEpoch = -1 } = reports.get(after.leader) as LogReport
  const isLater = ([id, log]: readonly [number, LogReport]): boolean =>
    log.condition !== 'unreadable' &&
    log.lastEpoch >= (eligible.includes(id) ? 0 : uncleanEpoch) &&
    log.lastEpoch <= leaderEpoch
  return lastEpoch < 0 && deletedEpoch < uncleanEpoch && !eligible.includes(after.leader) && [...reports].some(isLater)
}

/**
 * `intact` lists the eligible replicas without known corruption, `proven` those of them that are verified, and
 * `diverged` those that contradict the committed records. `others` lists the replicas whose logs may reveal that the
 * only intact log is too short.
 */
function checkWinner(
  { before, after }: Change,
  reports: ReadonlyMap<number, LogReport>,
  {
    intact,
    proven,
    diverged,
    others
  }: Readonly<Record<'intact' | 'proven' | 'diverged' | 'others', readonly number[]>>,
  rule: (condition: boolean, what: string) => void
): void {
  const logOf = (id: number): LogReport => reports.get(id) as LogReport
  const winner = logOf(after.leader)
  if (intact.includes(after.leader)) {
    const { uncleanEnd: end, uncleanEpoch = -1 } = before
    const hasAllKept = end?.leaderEpoch === uncleanEpoch && winner.endOffset >= end.endOffset
    const isBehind = ({ lastEpoch, deletedEpoch = -1, endOffset }: LogReport): boolean => {
      // A log that ends before an unclean election has no committed records beyond those that the election kept.
      if (hasAllKept && lastEpoch >= 0 && lastEpoch < uncleanEpoch) return true
      // An empty log may be from before an unclean election. If it was not, the oracle finds the reused offsets.
      const mayBeStale = lastEpoch < 0 && deletedEpoch < uncleanEpoch && winner.lastEpoch >= 0
      return mayBeStale || endOffset <= winner.endOffset || (lastEpoch >= 0 && lastEpoch < winner.lastEpoch)
    }
    const rivals = intact.filter(id => id !== after.leader && !diverged.includes(id)).map(logOf)
    const isVouchedFor = proven.includes(after.leader) || rivals.length === 0 || rivals.some(isBehind)
    rule(isVouchedFor, 'the shortest log wins although it is not verified')
    const hasMore = ({ highWatermark, lastEpoch }: LogReport): boolean =>
      highWatermark > winner.endOffset && lastEpoch >= uncleanEpoch
    const hasMoreKept = ({ lastEpoch, endOffset }: LogReport): boolean =>
      end !== undefined &&
      end.leaderEpoch === uncleanEpoch &&
      lastEpoch === end.lastEpoch &&
      (winner.endOffset === 0 || winner.lastEpoch === lastEpoch) &&
      winner.endOffset < endOffset &&
      endOffset <= end.endOffset
    rule(
      intact.length > 1 || !others.map(logOf).some(hasMoreKept),
      'another log has more of what an unclean election kept'
    )
    return rule(intact.length > 1 || !others.map(logOf).some(hasMore), 'another log has more committed records')
  }
  const logs = intact.map(logOf)
  const isLonger = logs.length === 1 && logs.every(({ endOffset }) => endOffset < winner.endOffset)
  rule(isLonger && others.includes(after.leader), 'a replica outside the ELR wins without a longer log')
  const startOffset = Math.max(winner.logStartOffset ?? 0, after.logStart?.offset ?? 0)
  rule(
    logs.every(({ logStartOffset = 0 }) => logStartOffset <= startOffset),
    'the winner gets no log start'
  )
}

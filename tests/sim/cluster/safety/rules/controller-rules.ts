// Checks the changes and the response of each controller command against the metadata on which it was decided.

import type { ErrorName } from '@streambus/protocol'
import type { PartitionImage, TopicImage } from '../../../broker-parts.ts'
import { holds } from '../../../kit/violation.ts'
import type { IsrChange, LogReport, MetadataRecord, Reassignment } from '../../parts.ts'
import { completeReplicas } from '../model.ts'
import { applySurveyHolds } from '../slow-survey.ts'
import { checkElection } from './election-rules.ts'
import { type Change, type Command, checkChange, originalReplicas } from './partition-rules.ts'
import { intercept, isLive as isLiveNow, keyOf, type WatchedBroker } from './watched-broker.ts'

export function watchController(broker: WatchedBroker): void {
  const { local, peers, check } = broker
  // The command being called. A command enqueues its decision synchronously, so the queue's hook can read this.
  let current: Command = {}
  const withCommand = <T>(command: Command, run: () => T): T => {
    current = command
    const result = run()
    current = {}
    return result
  }
  intercept(local.cluster, 'register', (run, registration) => withCommand({ registration }, () => run(registration)))
  intercept(local.cluster, 'changeBrokerState', (run, state) => withCommand({ state }, () => run(state)))
  intercept(local.cluster, 'reportDiskFull', (run, space) => withCommand({ space }, () => run(space)))
  intercept(local.cluster, 'alterPartition', (run, proposals) => withCommand({ proposals }, () => run(proposals)))
  intercept(local.cluster, 'reassign', (run, reassignments) => withCommand({ reassignments }, () => run(reassignments)))
  intercept(local.cluster, 'electLeaders', (run, partitions, isUnclean) =>
    withCommand(isUnclean ? {} : { preferred: partitions }, () => run(partitions, isUnclean))
  )
  watchPeriodicTasks(broker)
  watchPromotions(broker)
  applySurveyHolds(broker)
  const surveyed = new Map<string, ReadonlyMap<number, LogReport>>()
  intercept(peers, 'surveyLogs', async (run, partitions) => {
    const reportsOf = await run(partitions)
    return (topicId: string, partition: PartitionImage) => {
      const reports = reportsOf(topicId, partition)
      surveyed.set(keyOf({ topicId, index: partition.index }), reports)
      return reports
    }
  })
  intercept(local.queue, 'run', (run, event, decide, onRejected) => {
    const command = { ...current, event }
    const checkedDecide: typeof decide = () => {
      surveyed.clear()
      const { records, respond } = decide()
      const changes = changesOf(broker, command, records)
      check(() => {
        checkBrokers(broker, command, records)
        for (const [key, change] of changes) {
          checkChange(change)
          const reports = surveyed.get(key)
          if (reports === undefined) continue
          change.rule(change.before.replicas.length > 1, 'ELECTION', 'a sole replica waits for a comparison of logs')
          checkElection(broker, change, reports)
        }
      })
      const checkedResponse = (): unknown => {
        const response = respond()
        check(() => checkResults(command, changes, response as readonly ErrorName[]))
        return response
      }
      return { records, respond: checkedResponse }
    }
    return run(event, checkedDecide, onRejected)
  })
}

/** Two learners are promoted as a pair, so one that failed before the other was unfenced must not become a voter. */
function watchPromotions({ local, cluster, check }: WatchedBroker): void {
  const isDown = (id: number): boolean => cluster.machines.get(id)?.life == null
  /** Identifies one outage, because a broker may restart and fail again. */
  const outageOf = (id: number): string => `${id} ${cluster.machines.get(id)?.startCount}`
  const outagesAtUnfencing = new Map<number, readonly string[]>()
  intercept(local.cluster, 'changeBrokerState', (run, state) => {
    if (!state.isFenced && local.store.image.brokers.get(state.nodeId)?.isFenced === true)
      outagesAtUnfencing.set(state.nodeId, cluster.ids.filter(isDown).map(outageOf))
    return run(state)
  })
  intercept(local.quorum, 'changeMembers', (run, change) => {
    const { voters, learners } = local.quorum.status
    if (change.kind === 'promote' && voters.length % 2 === 1 && learners.length === 2) {
      const id = Number.parseInt(change.id, 10)
      const hadFailed = learners.some(({ nodeId }) => outagesAtUnfencing.get(nodeId)?.includes(outageOf(id)))
      check(() => holds(!hadFailed, 'ELECTION', () => `broker ${id} is promoted to voter, although it had failed`))
    }
    const removedId = change.kind === 'remove' ? Number.parseInt(change.id, 10) : -1
    const isOnlyMember = [...voters, ...learners].filter(({ nodeId }) => nodeId === removedId).length === 1
    // A broker that joins with a new disk replaces its own member, so it must have run recently.
    const isLongDown = isDown(removedId) && (cluster.machines.get(removedId)?.exitedMs ?? 0) < cluster.nowMs - 30_000
    const isNeeded = isOnlyMember && isLongDown && local.store.image.brokers.has(removedId)
    check(() => holds(!isNeeded, 'ELECTION', () => `broker ${removedId} leaves the quorum only for being down`))
    return run(change)
  })
}

/** Checks that the controller's periodic tasks run exactly when a partition needs them. */
function watchPeriodicTasks(broker: WatchedBroker): void {
  const { local, model, check } = broker
  const some = (test: (partition: PartitionImage, topic: TopicImage) => boolean): boolean =>
    [...local.store.image.topics()].some(topic => topic.partitions.some(partition => test(partition, topic)))
  intercept(local.cluster, 'recoverLeaders', async run => {
    const isDue = some(({ leader, replicas }) => leader < 0 && replicas.some(id => isLiveNow(broker, id)))
    const hasRun = await run()
    check(() => holds(hasRun === isDue, 'ELECTION', () => `logs are ${isDue ? 'not ' : 'needlessly '}compared`))
    return hasRun
  })
  let commandCount = 0
  intercept(local.queue, 'run', (run, ...command) => {
    commandCount++
    return run(...command)
  })
  intercept(local.cluster, 'finishReassignments', run => {
    const isDue = some((partition, { id: topicId, configs }) => {
      const { replicas, isr, adding = [], removing = [] } = partition
      const target = replicas.filter(id => !removing.includes(id))
      const inSync = (ids: readonly number[]): number => ids.filter(id => isr.includes(id)).length
      const needed = Math.max(
        model.highestMinIsr(topicId, { ...partition, replicas: target, adding: [] }),
        Number(configs.get('min.insync.replicas') ?? 1),
        inSync(originalReplicas(partition))
      )
      const hasCopied = adding.length + removing.length > 0 && inSync(adding) === adding.length
      return hasCopied && inSync(target) >= Math.min(needed, target.length)
    })
    const countBefore = commandCount
    const done = run()
    check(() =>
      holds(!isDue || commandCount > countBefore, 'REASSIGNMENT', () => 'one that is ready does not complete')
    )
    return done
  })
}

/** Returns a Change for every partition, including those that `records` leave unchanged. */
function changesOf(broker: WatchedBroker, command: Command, records: readonly MetadataRecord[]): Map<string, Change> {
  const { image } = broker.local.store
  const brokers = new Map(image.brokers)
  const written = new Map<string, PartitionImage>()
  for (const record of records) {
    if (record.type === 'partition') written.set(keyOf(record), record)
    if (record.type !== 'broker-state') continue
    const known = brokers.get(record.nodeId)
    if (known !== undefined) brokers.set(record.nodeId, { ...known, isFull: false, ...record })
  }
  const isLive = (id: number): boolean => brokers.get(id)?.isFenced === false && brokers.get(id)?.isStopping === false
  const comparesLogs = image.protocolVersion > 0
  const changes = new Map<string, Change>()
  for (const topic of image.topics()) {
    // A recopy deletes a topic and undeletes it in one batch.
    if (records.some(record => record.type === 'topic-removed' && record.topicId === topic.id)) continue
    for (const before of topic.partitions) {
      const key = keyOf({ topicId: topic.id, index: before.index })
      const after = written.get(key) ?? before
      const proposals = (command.proposals ?? []).filter(
        each => keyOf(each) === key && each.partitionEpoch === before.partitionEpoch
      )
      const rule = (condition: boolean, invariant: string, what: string): void =>
        holds(condition, invariant, () => `${what}: ${JSON.stringify({ command, topic: topic.name, before, after })}`)
      const mayLoseUnflushed = topic.configs.get('flush.policy') === 'os'
      changes.set(key, {
        command,
        proposals,
        topic,
        before,
        after,
        brokers,
        leavingIds: image.balance.leavingIds,
        isLive,
        comparesLogs,
        mayLoseUnflushed,
        rule
      })
    }
  }
  return changes
}

function checkBrokers({ local }: WatchedBroker, { state, space }: Command, records: readonly MetadataRecord[]): void {
  const { brokers } = local.store.image
  for (const record of records) {
    if (record.type !== 'broker-state') continue
    const { isFull = false, isFenced, isStopping, epoch } = brokers.get(record.nodeId) ?? {}
    const isReported = (record.isFull ?? false) === (space?.isFull ?? isFull)
    holds(isReported, 'BROKER_STATE', () => `broker ${record.nodeId} has not reported this: ${JSON.stringify(record)}`)
    const isRepeated = state !== undefined && record.isFenced === isFenced && record.isStopping === isStopping
    holds(!isRepeated, 'BROKER_STATE', () => `the unchanged state of broker ${record.nodeId} is written again`)
    const isCurrent = (state?.brokerEpoch ?? epoch) === epoch
    holds(isCurrent, 'STALE_REQUEST', () => `a request of an earlier process changes broker ${record.nodeId}`)
  }
}

function checkResults(command: Command, changes: ReadonlyMap<string, Change>, results: readonly ErrorName[]): void {
  const requests = command.proposals ?? command.reassignments ?? []
  for (const [at, request] of requests.entries()) {
    const change = changes.get(keyOf(request))
    const isRepeated = requests.filter(each => keyOf(each) === keyOf(request)).length > 1
    if (change === undefined || isRepeated) continue
    if ('isr' in request) checkProposal(change, request, results[at])
    else checkReassignment(change, request, results[at])
  }
}

/** Checks the result of an AlterPartition request against KIP-497 and KIP-903. */
function checkProposal(
  { before, after, brokers, isLive, comparesLogs, rule }: Change,
  proposal: IsrChange,
  result?: ErrorName
): void {
  const { nodeId, leaderEpoch, partitionEpoch, isr, isRetry, isYielding } = proposal
  if (leaderEpoch < before.leaderEpoch)
    return rule(result === 'FENCED_LEADER_EPOCH', 'STALE_REQUEST', `an earlier leader epoch gets ${result}`)
  if (leaderEpoch > before.leaderEpoch || partitionEpoch !== before.partitionEpoch)
    return rule(result !== 'NONE', 'STALE_REQUEST', 'a proposal for another epoch is accepted')
  const members = isr.map(({ brokerId }) => brokerId)
  if (!members.includes(nodeId)) {
    const isOut = !completeReplicas(after).includes(nodeId) && after.partitionEpoch > partitionEpoch
    // Without a comparison of logs, an eligible replica may replace the last ISR member.
    const hasSuccessor = members.length > 0 || (!comparesLogs && before.eligible?.some(isLive) === true)
    const isCurrent = before.isr.length > 0 && members.join() === before.isr.filter(id => id !== nodeId).join()
    const isWanted = isCurrent && hasSuccessor
    return rule(result === 'NONE' ? isOut && hasSuccessor : !isWanted, 'ISR_CHANGE', `a resignation gets ${result}`)
  }
  if (nodeId !== before.leader || members.some(id => !before.replicas.includes(id)))
    return rule(result === 'INVALID_REQUEST', 'ISR_CHANGE', `an invalid proposal gets ${result}`)
  if (isYielding === true) return rule(after.leader !== nodeId, 'ISR_CHANGE', 'a leader that yields is not replaced')
  const isEligible = ({ brokerId, brokerEpoch }: IsrChange['isr'][number]): boolean =>
    isLive(brokerId) && [-1, brokers.get(brokerId)?.epoch].includes(brokerEpoch)
  if (isr.every(isEligible)) {
    const isApplied = after.isr.join() === members.filter(id => after.replicas.includes(id)).join()
    return rule(result === 'NONE' && isApplied, 'ISR_CHANGE', `a valid proposal gets ${result}`)
  }
  const isRejected = isRetry === true ? after.partitionEpoch > partitionEpoch : result === 'INELIGIBLE_REPLICA'
  rule(isRejected && after.isr.join() === before.isr.join(), 'STALE_REQUEST', `an ineligible member gets ${result}`)
}

/** Checks the result of a reassignment request against KIP-455. */
function checkReassignment(
  { before, after, brokers, leavingIds, rule }: Change,
  { replicas, isExplicit = false }: Reassignment,
  result?: ErrorName
): void {
  const { adding = [], removing = [] } = before
  const target = after.replicas.filter(id => after.removing?.includes(id) !== true)
  const isApplied = result === 'NONE' && target.join() === (replicas ?? originalReplicas(before)).join()
  const isRejected = result === 'INVALID_REPLICA_ASSIGNMENT'
  const expect = (condition: boolean): void => rule(condition, 'REASSIGNMENT', `the request gets ${result}`)
  if (replicas !== null) {
    const isValid = replicas.length > 0 && replicas.every((id, at) => brokers.has(id) && replicas.indexOf(id) === at)
    const addsLeaving = isExplicit && replicas.some(id => leavingIds.includes(id) && !before.replicas.includes(id))
    expect(isValid && !addsLeaving ? isApplied : isRejected)
  } else if (adding.length + removing.length === 0) expect(result === 'NO_REASSIGNMENT_IN_PROGRESS')
  else expect(isApplied || (isRejected && adding.some(id => completeReplicas(before).includes(id))))
}

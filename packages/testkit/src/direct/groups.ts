// `committedOffsets()` and `waitForLag()`: the progress of a consumer group or a share group.
import type { GroupState, PartitionLag, QueueBacklog } from '../agent/group-commands.ts'
import { COUNT, checkArgument, checkFields, NAME, type ValueRule } from '../check-options.ts'
import type { Rig } from '../rig/rig.ts'
import { errorAsObservation, FAILOVER_MS, type Observation, poll, upToDateAgent, WAIT_TIMEOUT_MS } from './poll.ts'
import type { CommittedOffsets, WaitForLagOptions } from './types.ts'

const LAG_OPTIONS: Readonly<Record<keyof WaitForLagOptions, ValueRule>> = {
  max: COUNT,
  topics: [value => Array.isArray(value) && value.length > 0 && value.every(NAME[0]), 'a list of topic names'],
  timeoutMs: COUNT
}
const PARTITIONS_SHOWN = 20

export async function committedOffsets(rig: Rig, group: string): Promise<CommittedOffsets> {
  checkArgument('committedOffsets: the group', group, NAME)
  const state = await poll(`expected the offsets of group ${group}`, FAILOVER_MS, async () =>
    (await upToDateAgent(rig)).groupState(group).then(value => ({ value }), errorAsObservation)
  )
  return Object.fromEntries(
    Array.from(
      Map.groupBy(state?.offsets ?? [], ({ topic }) => topic),
      ([topic, offsets]) => [topic, Object.fromEntries(offsets.map(({ partition, offset }) => [partition, offset]))]
    )
  )
}

export async function waitForLag(
  rig: Rig,
  group: string,
  maxOrOptions: number | WaitForLagOptions = {}
): Promise<void> {
  const options = typeof maxOrOptions === 'number' ? { max: maxOrOptions } : maxOrOptions
  checkArgument('waitForLag: the group', group, NAME)
  checkFields('waitForLag', options, LAG_OPTIONS)
  const { max = 0, topics, timeoutMs = WAIT_TIMEOUT_MS } = options
  const expectation = `expected group ${group} to reach a lag of ${max === 0 ? 0 : `at most ${max}`}`
  await poll(expectation, timeoutMs, () => observeLag(rig, group, max, topics).catch(errorAsObservation))
}

async function observeLag(
  rig: Rig,
  group: string,
  max: number,
  topicFilter: readonly string[] | undefined
): Promise<Observation<null>> {
  const agent = await upToDateAgent(rig)
  const state = await agent.groupState(group)
  if (state === null) return observeQueue(await agent.queueBacklogs(group), max, topicFilter)
  const assignedTopics = state.members.flatMap(member => [...member.assigned.keys()])
  const topics = [...new Set(topicFilter ?? [...assignedTopics, ...state.offsets.map(({ topic }) => topic)])].sort()
  if (topics.length === 0) return { seen: `it has no assignment and no committed offset\n${describeMembers(state)}` }
  const lags = await agent.partitionLags(group, topics, state.offsets)
  const total = lags.reduce((sum, lag) => sum + recordsBehind(lag), 0)
  // During a rebalance the lag may be incomplete, because the group may be assigned a topic that it has not consumed.
  const areTopicsKnown = topicFilter !== undefined || state.state === 'Stable' || state.state === 'Empty'
  if (total <= max && areTopicsKnown) return { value: null }
  const summary = Number.isNaN(total) ? 'unknown' : `${total}${areTopicsKnown ? '' : ' during a rebalance'}`
  const laggingPartitions = lags.filter(lag => recordsBehind(lag) !== 0)
  const lines = laggingPartitions.slice(0, PARTITIONS_SHOWN).map(describePartition)
  if (laggingPartitions.length > lines.length)
    lines.push(`  and ${laggingPartitions.length - lines.length} more partitions`)
  return { seen: [`its lag is ${summary}`, ...lines, describeMembers(state)].join('\n') }
}

function observeQueue(
  backlogs: readonly QueueBacklog[] | null,
  max: number,
  topicFilter: readonly string[] | undefined
): Observation<null> {
  if (backlogs === null) return { seen: 'the group does not exist' }
  const missingTopic = topicFilter?.find(name => !backlogs.some(({ topic }) => topic === name))
  if (missingTopic !== undefined || backlogs.length === 0)
    return { seen: `the share group does not consume ${missingTopic ?? 'any topic'} yet` }
  const laggingPartitions = backlogs.filter(({ topic, jobs }) => jobs !== 0 && topicFilter?.includes(topic) !== false)
  const total = laggingPartitions.reduce((sum, { jobs }) => sum + (jobs ?? Number.NaN), 0)
  if (total <= max) return { value: null }
  const lines = laggingPartitions
    .slice(0, PARTITIONS_SHOWN)
    .map(({ topic, partition, jobs }) => `  ${topic}-${partition}: ${jobs ?? 'an unknown number of'} unfinished jobs`)
  return { seen: [`its lag is ${Number.isNaN(total) ? 'unknown' : total}`, ...lines].join('\n') }
}

/** A partition's lag, or NaN if the leader is unavailable or the committed offset is beyond the log end. */
function recordsBehind({ committedOffset, backlog }: PartitionLag): number {
  return backlog === null || (committedOffset ?? 0) > backlog.endOffset ? Number.NaN : backlog.records
}

function describePartition(lag: PartitionLag): string {
  const { topic, partition, committedOffset, backlog } = lag
  const commitText = committedOffset === null ? 'no committed offset' : `committed offset ${committedOffset}`
  if (backlog === null) return `  ${topic}-${partition}: lag unknown, the leader is unavailable (${commitText})`
  const end = `end offset ${backlog.endOffset}`
  if (Number.isNaN(recordsBehind(lag))) return `  ${topic}-${partition}: lag unknown, ${commitText} is beyond ${end}`
  const transactionNote = lag.hasOpenTransaction ? ', a transaction is open' : ''
  return `  ${topic}-${partition}: lag ${backlog.records} (${commitText}, ${end}${transactionNote})`
}

function describeMembers({ state, members }: GroupState): string {
  const memberTexts = members.map(({ clientId, assigned }) => {
    const partitions = [...assigned].flatMap(([topic, indexes]) => indexes.map(index => `${topic}-${index}`))
    return `${clientId} (${partitions.join(', ') || 'no partitions'})`
  })
  return `  state ${state}, ${memberTexts.length === 0 ? 'no members' : `members: ${memberTexts.join(', ')}`}`
}

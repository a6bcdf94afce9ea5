// Plans reassignments of existing partitions, moving as few replicas as possible.
import { type Draft, type HeldPartition, Layout, type ReplicaPlanOptions } from './replica-layout.ts'
import { levelBytes, levelCounts } from './replica-leveling.ts'

export type { Candidate, DiskBudget, HeldPartition, ReplicaPlanOptions } from './replica-layout.ts'

export interface PlannedMove extends HeldPartition {
  readonly target: readonly number[]
}

/**
 * The changed partitions, in input order. Requires at least one broker. The goals, by priority, are: a different rack
 * for each replica of a partition; equal replica counts per topic, then in total; equal bytes; and equal counts of
 * preferred leaders. Each step improves one goal and worsens no earlier one, so planning ends with a stable result.
 */
export function planReplicas(options: ReplicaPlanOptions): PlannedMove[] {
  const steps = planInSteps(options)
  for (;;) {
    const step = steps.next()
    if (step.done) return step.value
  }
}

/** Like `planReplicas`, but yields often, so that a broker can serve requests in between. */
export function* planInSteps(options: ReplicaPlanOptions): Generator<void, PlannedMove[]> {
  const { isSpread, replicationFactor, brokers } = options
  const layout = new Layout(options)
  const { drafts } = layout
  // A broker without a rack shares none, so in a cluster with racks it would attract a replica of every partition.
  const repairsRacks = isSpread && brokers.every(({ rack }) => rack !== null)
  for (const draft of drafts) {
    resize(layout, draft, replicationFactor ?? draft.partition.replicas.length)
    if (repairsRacks) repairRacks(layout, draft)
    yield
  }
  for (let changeCount = -1; changeCount !== layout.changeCount;) {
    changeCount = layout.changeCount
    yield* levelCounts(layout.replicas, drafts)
    if (changeCount === layout.changeCount) yield* levelBytes(layout)
  }
  for (const draft of drafts) if (hasSameBrokers(draft)) layout.assign(draft, draft.partition.replicas)
  // For a partition that is reassigned anyway, changing the preferred leader costs nothing, so those come first.
  const leaderDrafts = [...drafts.filter(isChanged), ...drafts.filter(draft => isSpread && !isChanged(draft))]
  for (let changeCount = -1; changeCount !== layout.changeCount;) {
    changeCount = layout.changeCount
    yield* levelCounts(layout.leaders, leaderDrafts)
  }
  return drafts.filter(isChanged).map(({ partition, target }) => ({ ...partition, target }))
}

function hasSameBrokers({ partition: { replicas }, target }: Draft): boolean {
  return replicas.length === target.length && replicas.every(nodeId => target.includes(nodeId))
}

function isChanged(draft: Draft): boolean {
  return !hasSameBrokers(draft) || draft.target[0] !== draft.partition.replicas[0]
}

/** Gives the partition `replicaCount` replicas on the allowed brokers, as far as there are enough of them. */
function resize(layout: Layout, draft: Draft, replicaCount: number): void {
  const remove = (removedId: number | undefined): void => {
    const others = draft.target.filter(nodeId => nodeId !== removedId)
    layout.assign(draft, others)
  }
  for (const nodeId of draft.target) if (!layout.mayKeep(nodeId)) remove(nodeId)
  while (draft.target.length > Math.max(1, replicaCount)) remove(layout.ranked(draft, draft.target.slice(1)).at(-1))
  while (draft.target.length < replicaCount) {
    const addedId = layout.bestAddition(draft)
    if (addedId === undefined) return
    layout.assign(draft, [...draft.target, addedId])
  }
}

/** Moves replicas that share a rack to racks that have none. */
function repairRacks(layout: Layout, draft: Draft): void {
  for (;;) {
    const crowdedIds = draft.target.filter(id => layout.brokerIds.includes(id) && layout.sharesRack(draft.target, id))
    const from = layout.ranked(draft, crowdedIds).at(-1)
    if (from === undefined) return
    const to = layout.bestAddition(draft)
    if (to === undefined || layout.sharesRack(draft.target, to)) return
    layout.replicas.move(draft, from, to)
  }
}

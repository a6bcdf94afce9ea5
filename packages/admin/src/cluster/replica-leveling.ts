// The replica planner's passes that even out the brokers' replica counts, leader counts and bytes.
import { ALL_TOPICS, type Draft, type Layout, type Role } from './replica-layout.ts'

/** Two brokers are balanced if their bytes differ by at most this share of the larger one, or by this many bytes. */
const BYTES_TOLERANCE = { share: 0.1, bytes: 64 * 1024 * 1024 }
/** A swap is worth its copying only if it shifts this share of the larger replica, and this many bytes. */
const SHIFT_MIN = { share: 0.25, bytes: 1024 * 1024 }
/**
 * A swap may shift this share of two brokers' difference. With 100 GB between them, shifting 75 GB leaves a difference
 * of 50 GB in the other direction.
 */
const SHIFT_SHARE_MAX = 0.75

/** One pass over each topic, then over the totals. A move may enable others, so repeat it until nothing changes. */
export function* levelCounts(role: Role, drafts: readonly Draft[]): Generator<void, void> {
  for (const [topic, topicDrafts] of Map.groupBy(drafts, ({ partition }) => partition.topic))
    yield* levelTopic(role, topicDrafts, topic)
  yield* levelTopic(role, drafts, ALL_TOPICS)
}

/** Always moves from the broker with the highest count to that with the lowest, so that no broker gives up too much. */
function* levelTopic(role: Role, drafts: readonly Draft[], topic: string): Generator<void, void> {
  const { counts, brokerIds } = role
  const draftsByBroker = groupBySource(role, drafts)
  // Each pair of brokers resumes its search where it stopped, which keeps a pass linear in the number of partitions.
  const searches = new Map<string, Draft[]>()
  const findMovable = (from: number, to: number): Draft | undefined => {
    const search = searches.get(`${from}>${to}`) ?? (draftsByBroker.get(from) ?? []).toReversed()
    searches.set(`${from}>${to}`, search)
    return popUntil(search, each => role.canMove(each, from, to) && counts.gap(each.partition.topic, from, to) > 0)
  }
  /** Searches breadth first for the shortest chain of moves that ends at a broker with a lower count. */
  const relieve = (source: number, ascendingIds: readonly number[]): boolean => {
    const chains = new Map<number, readonly Parameters<Role['move']>[]>([[source, []]])
    for (const [from, chain] of chains) {
      for (const to of ascendingIds) {
        const isEnd = counts.gap(topic, source, to) > 1
        const draft = !chains.has(to) && (isEnd || role.allowsChains) ? findMovable(from, to) : undefined
        if (draft === undefined) continue
        chains.set(to, [...chain, [draft, from, to]])
        if (!isEnd) continue
        for (const move of chains.get(to) ?? []) role.move(...move)
        return true
      }
    }
    return false
  }
  for (let hasMoved = true; hasMoved;) {
    const ascendingIds = brokerIds.toSorted((a, b) => counts.compare(topic, a, b))
    const sources = ascendingIds.filter(nodeId => counts.gap(topic, nodeId, ascendingIds[0] ?? nodeId) > 1)
    hasMoved = sources.reverse().some(source => relieve(source, ascendingIds))
    yield
  }
}

function groupBySource(role: Role, drafts: readonly Draft[]): ReadonlyMap<number, readonly Draft[]> {
  const draftsByBroker = new Map<number, Draft[]>()
  for (const draft of drafts) {
    for (const nodeId of role.sources(draft)) {
      const group = draftsByBroker.get(nodeId) ?? []
      group.push(draft)
      draftsByBroker.set(nodeId, group)
    }
  }
  return draftsByBroker
}

/** One pass that swaps large replicas for small ones between brokers whose bytes differ by more than the tolerance. */
export function* levelBytes(layout: Layout): Generator<void, void> {
  const ascendingDrafts = layout.drafts.toSorted((a, b) => a.sizeBytes - b.sizeBytes)
  const draftsByBroker = groupBySource(layout.replicas, ascendingDrafts)
  const ascendingIds = layout.brokerIds.toSorted((a, b) => layout.bytesOf(a) - layout.bytesOf(b))
  const meanBytes = ascendingIds.reduce((sum, nodeId) => sum + layout.bytesOf(nodeId), 0) / ascendingIds.length
  for (const from of ascendingIds.toReversed()) {
    for (const to of ascendingIds) {
      const swaps = swapReplicas(layout, draftsByBroker, from, to)
      // After its first swap, a pair stops once either broker reaches the mean. Further bytes would have to move again.
      while (!swaps.next().done && layout.bytesOf(from) > meanBytes && layout.bytesOf(to) < meanBytes) yield
      yield
    }
  }
}

/** Shifts bytes from one broker to another without making a replica count less even. Yields after each swap. */
function* swapReplicas(
  layout: Layout,
  ascendingDrafts: ReadonlyMap<number, readonly Draft[]>,
  from: number,
  to: number
): Generator<void, void> {
  const { replicas } = layout
  const gapBytes = (): number => layout.bytesOf(from) - layout.bytesOf(to)
  const isBalanced = (): boolean =>
    gapBytes() <= Math.max(BYTES_TOLERANCE.bytes, BYTES_TOLERANCE.share * layout.bytesOf(from))
  if (isBalanced()) return
  const countGap = (topic: string): number => replicas.counts.gap(topic, from, to)
  const canReturn = (draft: Draft): boolean => replicas.canMove(draft, to, from)
  const returnable = (ascendingDrafts.get(to) ?? []).toReversed()
  const returnableByTopic = Map.groupBy(returnable, ({ partition }) => partition.topic)
  for (const large of (ascendingDrafts.get(from) ?? []).toReversed()) {
    if (isBalanced()) return
    if (!replicas.canMove(large, from, to)) continue
    const { topic } = large.partition
    const isWorthwhile = (returnedBytes: number): boolean => {
      const shiftedBytes = large.sizeBytes - returnedBytes
      const bytesMin = Math.max(SHIFT_MIN.bytes, SHIFT_MIN.share * large.sizeBytes)
      return shiftedBytes >= bytesMin && shiftedBytes <= SHIFT_SHARE_MAX * gapBytes()
    }
    // A broker that has more replicas than the other, of this topic and in total, needs none in return.
    if (countGap(topic) <= 0 || countGap(ALL_TOPICS) <= 0 || !isWorthwhile(0)) {
      const candidates = [popUntil(returnableByTopic.get(topic) ?? [], canReturn)]
      if (countGap(topic) > 0)
        candidates.push(popUntil(returnable, each => countGap(each.partition.topic) < 0 && canReturn(each)))
      const small = candidates.find(each => each !== undefined && isWorthwhile(each.sizeBytes))
      if (small === undefined) continue
      replicas.move(small, to, from)
    }
    replicas.move(large, from, to)
    yield
  }
}

/** Removes entries from the end of `stack` until the last one matches, and returns that one. */
function popUntil(stack: Draft[], isMatch: (draft: Draft) => boolean): Draft | undefined {
  stack.length = stack.findLastIndex(isMatch) + 1
  return stack.at(-1)
}

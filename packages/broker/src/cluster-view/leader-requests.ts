// Sends requests about many partitions to their leaders: all leaders concurrently, and each one page by page.
import type { PartitionId } from '../partition-access/backlog/backlog.ts'
import { PAGE_ROWS, rowsOf } from './broker-calls.ts'

interface Placement {
  /** −1 if the partition has no leader. */
  readonly leader: number
  readonly replicas: readonly number[]
}

export interface TopicLookup {
  topicByName(name: string): { readonly partitions: readonly Placement[] } | undefined
}

/** One result for each item, in order; null where the partition has no leader or its leader did not respond. */
export async function fromLeaders<Item extends PartitionId & { readonly group?: string }, Result>(
  image: TopicLookup,
  items: readonly Item[],
  request: (leader: number, page: readonly Item[]) => Promise<readonly (Result | null)[] | null>
): Promise<(Result | null)[]> {
  const results = items.map((): Result | null => null)
  const byLeader = Map.groupBy(items.keys(), at => partitionIn(image, items[at] as Item)?.leader ?? -1)
  byLeader.delete(-1)
  const collect = async ([leader, positions]: [number, number[]]): Promise<void> => {
    for (const page of pagesOf(positions, at => rowsOf(items[at]?.group?.length ?? 0))) {
      const response = await request(
        leader,
        page.map(at => items[at] as Item)
      )
      if (response === null) return
      for (const [row, at] of page.entries()) results[at] = response[row] ?? null
    }
  }
  await Promise.all(Array.from(byLeader, collect))
  return results
}

function* pagesOf(positions: readonly number[], rowsAt: (at: number) => number): Generator<number[]> {
  for (let end = 0; end < positions.length; ) {
    const start = end
    for (let rows = 0; rows < PAGE_ROWS && end < positions.length; end++) rows += rowsAt(positions[end] as number)
    yield positions.slice(start, end)
  }
}

/** The brokers to blame for missing results: each partition's leader, or its replicas if it has none. Sorted. */
export function ownersOf(image: TopicLookup, partitions: Iterable<PartitionId>): number[] {
  const owners = new Set<number>()
  for (const id of partitions) {
    const { leader = -1, replicas = [] } = partitionIn(image, id) ?? {}
    for (const owner of leader < 0 ? replicas : [leader]) owners.add(owner)
  }
  return [...owners].sort((a, b) => a - b)
}

export function partitionIn(image: TopicLookup, { topic, partition }: PartitionId): Placement | undefined {
  return image.topicByName(topic)?.partitions[partition]
}

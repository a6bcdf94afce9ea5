// Queries the state of any broker: this broker by a direct call, and the others by RPC. Queries about partitions go to
// their leaders, in pages.

import type { Clock } from '@streambus/base'
import { waitAtMost } from '@streambus/base/scheduling'
import type { PartitionId } from '../partition-access/backlog/backlog.ts'
import { CoordinatorError } from '../rpc/coordinator-error.ts'
import type { OtherBrokers } from '../rpc/other-brokers.ts'
import type { RpcName, RpcRequest } from '../rpc/table.ts'

/**
 * The maximum number of rows per RPC. It keeps a message below about 1 MB, so that the message does not delay Raft
 * heartbeats on the same connection.
 */
export const PAGE_ROWS = 4_000
const ROW_TEXT_LENGTH = 256

/** How many of PAGE_ROWS an entry counts as. Long text counts extra: ids can have 32 KiB, commit metadata 4 KiB. */
export function rowWeight(textLength: number): number {
  return 1 + Math.floor(textLength / ROW_TEXT_LENGTH)
}

type Handlers<Services> = { readonly [Name in keyof Services]: (...request: never[]) => Promise<unknown> }

export interface BrokerCallsOptions<Services> {
  readonly nodeId: number
  readonly clock: Clock
  /** This broker's implementation. */
  readonly local: Services
  readonly others: Pick<OtherBrokers, 'call'>
  /** The RPC timeout. A broker that exceeds it is reported as missing. */
  readonly timeoutMs: number
}

export class BrokerCalls<Services extends Handlers<Services>> {
  readonly #options: BrokerCallsOptions<Services>

  constructor(options: BrokerCallsOptions<Services>) {
    this.#options = options
  }

  /** Calls a broker's service. Null if the broker is down, starting or too slow, or its release lacks this RPC. */
  async call<Name extends keyof Services & RpcName>(
    brokerId: number,
    name: Name,
    ...request: Parameters<Services[Name]> & RpcRequest<Name>
  ): Promise<Awaited<ReturnType<Services[Name]>> | null> {
    // A service's type is that of the table, with its strings narrowed to their known values.
    type Response = Awaited<ReturnType<Services[Name]>>
    const { nodeId, local, others, clock, timeoutMs } = this.#options
    if (brokerId === nodeId) return (await local[name](...request)) as Response
    try {
      return (await waitAtMost(clock, timeoutMs, others.call(brokerId, name, request), () => null)) as Response | null
    } catch (error) {
      if (error instanceof CoordinatorError) return null
      throw error
    }
  }
}

interface Placement {
  /** −1 if the partition has no leader. */
  readonly leader: number
  readonly replicas: readonly number[]
}

export interface TopicLookup {
  topicByName(name: string): { readonly partitions: readonly Placement[] } | undefined
}

/** One result for each item, in order; null where the partition has no leader or its leader did not respond. */
export function fromLeaders<Item extends PartitionId & { readonly group?: string }, Result>(
  image: TopicLookup,
  items: readonly Item[],
  request: (leader: number, page: readonly Item[]) => Promise<readonly (Result | null)[] | null>
): Promise<(Result | null)[]> {
  return fromBrokers(items, item => partitionIn(image, item)?.leader ?? -1, request)
}

/** One result for each item, in order; null where `brokerOf` returns −1, or that broker did not respond. */
export async function fromBrokers<Item extends { readonly partition: number; readonly group?: string }, Result>(
  items: readonly Item[],
  brokerOf: (item: Item) => number,
  request: (brokerId: number, page: readonly Item[]) => Promise<readonly (Result | null)[] | null>
): Promise<(Result | null)[]> {
  const results = items.map((): Result | null => null)
  const byBroker = Map.groupBy(items.keys(), index => brokerOf(items[index] as Item))
  byBroker.delete(-1)
  const collect = async ([brokerId, positions]: [number, number[]]): Promise<void> => {
    for (const page of pagesOf(positions, index => rowWeight(items[index]?.group?.length ?? 0))) {
      const response = await request(
        brokerId,
        page.map(index => items[index] as Item)
      )
      if (response === null) return
      for (const [row, index] of page.entries()) results[index] = response[row] ?? null
    }
  }
  await Promise.all(Array.from(byBroker, collect))
  return results
}

function* pagesOf(positions: readonly number[], rowsAt: (index: number) => number): Generator<number[]> {
  for (let end = 0; end < positions.length;) {
    const start = end
    for (let rows = 0; rows < PAGE_ROWS && end < positions.length; end++) rows += rowsAt(positions[end] as number)
    yield positions.slice(start, end)
  }
}

/** The brokers to blame for missing results: each partition's leader, or its replicas if it has none. Sorted. */
export function responsibleBrokers(image: TopicLookup, partitions: Iterable<PartitionId>): number[] {
  const brokerIds = new Set<number>()
  for (const id of partitions) {
    const { leader = -1, replicas = [] } = partitionIn(image, id) ?? {}
    for (const owner of leader < 0 ? replicas : [leader]) brokerIds.add(owner)
  }
  return [...brokerIds].sort((a, b) => a - b)
}

export function partitionIn(image: TopicLookup, { topic, partition }: PartitionId): Placement | undefined {
  return image.topicByName(topic)?.partitions[partition]
}

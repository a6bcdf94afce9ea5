// The order of the console's and the CLI's lists: what fails comes first, so that a shortened list still shows it.
import type { ClientUsage } from '@streambus/diagnosis'
import { queueProblem } from '@streambus/diagnosis'
import type { LagReason } from '@streambus/diagnosis/lag'

export interface GroupStanding {
  readonly id: string
  /** Null if the broker reports no verdict. */
  readonly reason: Pick<LagReason, 'kind' | 'cause'> | null
  /** Null means unknown. */
  readonly lag: number | null
  readonly lagSeconds: number | null
}

const UNHURRIED: readonly LagReason['kind'][] = ['steady', 'delayed', 'abandoned', 'uncommitted']
const UNKNOWN_FIRST = Number.MAX_SAFE_INTEGER

/**
 * Groups with a problem, then those whose lag is unknown, then those that are behind, and last those that keep up.
 * Groups that keep up are compared by their lag in records, because their time lag may be a wait on purpose.
 */
export function sortGroups<Group>(groups: readonly Group[], standingOf: (group: Group) => GroupStanding): Group[] {
  return sortByKeys(groups, group => {
    const { id, reason, lag, lagSeconds } = standingOf(group)
    const isBehind = reason !== null && !UNHURRIED.includes(reason.kind) && lag !== 0
    return {
      descending: [
        Number(reason?.cause === 'records-lost'),
        Number(Boolean(reason?.cause)),
        // The lag of a consumer that stores its offsets elsewhere is unknown by design.
        Number(lag === null && reason?.kind !== 'uncommitted'),
        isBehind && lag !== null ? (lagSeconds ?? UNKNOWN_FIRST) : -1,
        lag ?? 0
      ],
      name: id
    }
  })
}

type QueueStanding = Parameters<typeof queueProblem>[0] & { readonly deadJobs?: number }

/** Queues whose jobs are at risk, then those with another problem or with dead jobs, and then by backlog. */
export function sortQueues<Queue>(queues: readonly Queue[], standingOf: (queue: Queue) => QueueStanding): Queue[] {
  return sortByKeys(queues, queue => {
    const standing = standingOf(queue)
    const problem = queueProblem(standing)
    const isAtRisk = problem?.cause === 'queue-retention-risk'
    // A problem that needs a special hold time, such as a queue without workers, is often temporary.
    const isLasting = problem !== null && problem.holdMs === undefined
    const ranks = [isAtRisk, isLasting, problem !== null, (standing.deadJobs ?? 0) > 0].map(Number)
    return { descending: [...ranks, standing.backlog ?? UNKNOWN_FIRST], name: standing.id }
  })
}

/** Clients that get errors, then throttled ones. The others keep their order. */
export function sortClients<Client extends ClientUsage>(clients: readonly Client[]): Client[] {
  return clients.toSorted(
    (a, b) => b.errorsPerSecond - a.errorsPerSecond || b.throttleMsPerSecond - a.throttleMsPerSecond
  )
}

interface SortKeys {
  /** The most significant first. */
  readonly descending: readonly number[]
  readonly name: string
}

function sortByKeys<Row>(rows: readonly Row[], keysOf: (row: Row) => SortKeys): Row[] {
  return rows
    .map(row => ({ row, ...keysOf(row) }))
    .sort((a, b) => {
      const index = a.descending.findIndex((key, at) => key !== b.descending[at])
      if (index === -1) return a.name < b.name ? -1 : 1
      return (b.descending[index] ?? 0) - (a.descending[index] ?? 0)
    })
    .map(({ row }) => row)
}

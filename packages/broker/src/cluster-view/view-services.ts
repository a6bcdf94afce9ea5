// What each broker reports about its own groups, partitions, transactions and health to any broker's ClusterView.

import type { BrokerReportFacts, CheckFacts, Totals } from '@streambus/console'
import type { ProbeFacts } from '@streambus/diagnosis'
import type { TimelineEvent } from '../coordinator/group/timeline.ts'
import type { HangingTransaction } from '../coordinator/transaction/hanging.ts'
import type { PartitionId } from '../partition-access/backlog/backlog.ts'
import { PAGE_ROWS, rowWeight } from './broker-calls.ts'
import {
  type BrokerView,
  clientListeners,
  type GroupDetails,
  type GroupView,
  type LogView,
  type TransactionView
} from './broker-view.ts'
import type { ClientsReport, ClientsResponse } from './clients-view.ts'
import type { FateQuery, ReaderFates } from './fates/reader-fates.ts'
import type { GroupLagView } from './lag/lag-view.ts'
import type { QueueDetails, QueueView } from './queues/queue-view.ts'
import { type RemoteReport, remoteReportOf } from './remote-view.ts'

/** One page of a coordinator's groups or transactions, sorted by id. */
export interface CoordinatorPage<Item> {
  /** The partitions of the internal topic that are loaded here. */
  readonly shards: readonly number[]
  readonly items: readonly Item[]
  /** The id after which the next page starts; null on the last page. */
  readonly nextAfter: string | null
}

/** Counters since the broker started. */
export interface Traffic extends Omit<Totals, 'connections'> {
  /** Counts by bucket of the latency histograms. */
  readonly produceBuckets: readonly number[]
  readonly fetchBuckets: readonly number[]
}

export interface BrokerReport extends BrokerReportFacts {
  /** The broker's traffic counters; null if metrics are disabled. */
  readonly traffic: Traffic | null
  /** The object store's state. Set only if the broker or the cluster has an object store. */
  readonly remote?: RemoteReport
  /** Set only with `probe.enabled`. */
  readonly probe?: ProbeFacts
}

/** The response of a coordinator that has loaded the group's __consumer_offsets partition. */
interface GroupLookup<T> {
  /** The group's description; null if the group does not exist. */
  readonly found: T | null
}

/** A response is null while the broker is starting or stopping, or does not own what was requested. */
export interface ViewServices {
  listGroupLags(cursor: string | null): Promise<CoordinatorPage<GroupLagView> | null>
  describeGroupLag(groupId: string): Promise<GroupLookup<GroupView> | null>
  describeGroupMembers(groupId: string): Promise<GroupLookup<GroupDetails> | null>
  /** The events that this broker recorded while it coordinated the group. */
  listGroupEvents(groupId: string): Promise<readonly TimelineEvent[] | null>
  listQueues(cursor: string | null): Promise<CoordinatorPage<QueueView> | null>
  describeQueue(groupId: string): Promise<GroupLookup<QueueDetails> | null>
  listFates(query: FateQuery, cursor: string | null): Promise<CoordinatorPage<ReaderFates> | null>
  listTransactions(cursor: string | null): Promise<CoordinatorPage<TransactionView> | null>
  describeClients(withUsage: boolean): Promise<ClientsResponse | null>
  listHangingTransactions(): Promise<readonly HangingTransaction[] | null>
  describeLeaderLogs(partitions: readonly PartitionId[]): Promise<readonly (LogView | null)[] | null>
  describeBroker(withChecks: boolean): Promise<BrokerReport | null>
}

export interface ViewServicesOptions {
  readonly view: BrokerView
  /** Null or absent if metrics are disabled. */
  readonly clients?: { report(withUsage: boolean): ClientsReport | null } | null
  readonly checks: () => Promise<readonly CheckFacts[]>
  readonly traffic: () => Traffic | null
}

export function viewServices(options: ViewServicesOptions): ViewServices {
  const { view } = options
  const whileRunning =
    <Request extends unknown[], Response>(handler: (...request: Request) => Response | Promise<Response>) =>
    async (...request: Request): Promise<Response | null> =>
      view.status() === 'running' ? handler(...request) : null
  const ifCoordinator = <T>(describe: (groupId: string) => Promise<T | null>) =>
    whileRunning(async (groupId: string) => {
      const found = await describe(groupId)
      return view.coordinatesGroup(groupId) ? { found } : null
    })
  return {
    listGroupLags: whileRunning(async (cursor: string | null) => {
      const groups = await view.groups()
      const page = pageOf(groups, cursor, each => [each.group.groupId, rowsOfGroup(each)])
      return { ...page, shards: view.loadedShards().groups }
    }),
    describeGroupLag: ifCoordinator(groupId => view.group(groupId)),
    describeGroupMembers: ifCoordinator(groupId => view.groupDetails(groupId)),
    listGroupEvents: whileRunning((groupId: string) => view.groupEvents(groupId)),
    listQueues: whileRunning(async (cursor: string | null) => {
      const page = pageOf(await view.queues(), cursor, ({ groupId: id, partitions }) => [
        id,
        rowWeight(id.length) + partitions.length
      ])
      return { ...page, shards: view.loadedShards().groups }
    }),
    describeQueue: ifCoordinator(groupId => view.queue(groupId)),
    listFates: whileRunning(async (query: FateQuery, cursor: string | null) => {
      const { shards, readers } = await view.fates(query)
      return {
        ...pageOf(readers, cursor, ({ groupId: id, fates }) => [id, rowWeight(id.length) * fates.length]),
        shards
      }
    }),
    listTransactions: whileRunning((cursor: string | null) => {
      const page = pageOf([...view.transactions()], cursor, ({ transactionalId: id, partitions }) => [
        id,
        rowWeight(id.length) + partitions.size
      ])
      return { ...page, shards: view.loadedShards().transactions }
    }),
    describeClients: whileRunning((withUsage: boolean) => ({
      broker: view.brokerId,
      report: options.clients?.report(withUsage) ?? null
    })),
    listHangingTransactions: whileRunning(() => view.hangingTransactions()),
    describeLeaderLogs: whileRunning((ids: readonly PartitionId[]) => ids.map(id => view.leaderLog(id))),
    describeBroker: whileRunning((withChecks: boolean) => reportOf(options, withChecks))
  }
}

function rowsOfGroup({ group: { groupId }, partitions, uncommitted = [], unsubscribed = [] }: GroupLagView): number {
  return [...partitions, ...uncommitted, ...unsubscribed].reduce(
    (rows, { metadata }) => rows + rowWeight(groupId.length + metadata.length),
    rowWeight(groupId.length)
  )
}

function pageOf<Item>(
  items: readonly Item[],
  cursor: string | null,
  describe: (item: Item) => [id: string, rows: number]
): Omit<CoordinatorPage<Item>, 'shards'> {
  const remainingItems = items
    .map(item => ({ item, key: describe(item) }))
    .filter(({ key: [id] }) => cursor === null || id > cursor)
    .sort((a, b) => (a.key[0] < b.key[0] ? -1 : 1))
  let rows = 0
  const lastIndex = remainingItems.findIndex(({ key }) => (rows += key[1]) >= PAGE_ROWS)
  const page = lastIndex < 0 ? remainingItems : remainingItems.slice(0, lastIndex + 1)
  return {
    items: page.map(({ item }) => item),
    nextAfter: page.length < remainingItems.length ? (remainingItems[lastIndex]?.key[0] ?? null) : null
  }
}

async function reportOf({ view, checks, traffic }: ViewServicesOptions, withChecks: boolean): Promise<BrokerReport> {
  const results = withChecks ? await checks() : []
  const totals = await view.storageTotals?.()
  const { led, underReplicated, underMinIsr } = totals?.replicas ?? view.replicas()
  const remote = view.remote()
  const probe = view.probe()
  return {
    id: view.brokerId,
    version: view.version,
    startedWallMs: view.startedWallMs,
    connections: clientListeners(view.listeners()).reduce((sum, { connections }) => sum + connections, 0),
    traffic: traffic(),
    checks: results.map(({ name, state, message }) => ({ name, state, message })),
    led,
    underReplicated,
    underMinIsr,
    directories: view.logDirectories().map(directory => {
      const { path, space, error, refusal, warning } = directory
      return {
        path,
        usedBytes: totals?.usedBytes.get(path) ?? directory.usedBytes,
        availableBytes: space?.availableBytes ?? null,
        totalBytes: space?.totalBytes ?? null,
        problem: error ?? refusal ?? warning
      }
    }),
    ...(probe && { probe }),
    ...(remote && { remote: remoteReportOf(remote) })
  }
}

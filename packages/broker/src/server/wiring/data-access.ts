// Builds the cluster-wide PartitionReader and PartitionWriter, and the RPC handlers that serve other brokers.
import type { Clock } from '@streambus/base'
import type { Peers } from '../../cluster/peers.ts'
import type { Config } from '../../config/load.ts'
import type { Commands } from '../../controller/controller.ts'
import type { Coordinators } from '../../coordinator/coordinators.ts'
import { offsetResetHandlers } from '../../coordinator/group/offset-reset.ts'
import { shareStateHandlers } from '../../coordinator/group/share/share-state-rpcs.ts'
import { abortHandlers } from '../../coordinator/transaction/abort.ts'
import { produceBatch, type SchemaChecks } from '../../handlers/00-produce.ts'
import { ClusterReader, ClusterWriter } from '../../partition-access/cluster-access.ts'
import { LocalReader, LocalWriter } from '../../partition-access/local-access.ts'
import { DataAccessError, type PartitionReader, type PartitionWriter } from '../../partition-access/partition-access.ts'
import { type PeerCall, partitionRpcHandlers } from '../../partition-access/peer-access.ts'
import { Router } from '../../partition-access/router.ts'
import { SILENT_PARTITION_PROBE } from '../../replica/partition-probe.ts'
import type { PartitionSet } from '../../replica/replica-manager.ts'
import { CoordinatorError } from '../../rpc/coordinator-error.ts'
import type { Services } from '../../rpc/other-brokers.ts'
import type { PeerCallFailed } from '../../rpc/peer-calls.ts'
import type { RpcName } from '../../rpc/table.ts'

export interface DataAccessOptions {
  readonly config: Config
  readonly clock: Clock
  readonly controller: Pick<Commands, 'image'>
  readonly partitions: PartitionSet
  readonly coordinators: Coordinators
  readonly schemas: { readonly checks: SchemaChecks }
  readonly peers: Pick<Peers, 'ask' | 'serve'>
  /** Null during startup and shutdown, when requests are not sent or retried. */
  readonly running: () => object | null
}

export interface DataAccess {
  readonly reader: PartitionReader
  readonly writer: PartitionWriter
  readonly router: Router
  /** Sends a partition, offset, share state or abort RPC to any broker, this one included. */
  readonly broker: (brokerId: number) => PeerCall
}

export function createDataAccess(options: DataAccessOptions): DataAccess {
  const { clock, partitions, coordinators, peers } = options
  const nodeId = options.config.values['node.id']
  const { image } = options.controller
  const { groups, transactions } = coordinators
  // Topic metrics count these appends; the metrics of Produce requests do not.
  const produce = {
    schemas: options.schemas.checks,
    partitions,
    clock,
    transactions: transactions.starts,
    probe: SILENT_PARTITION_PROBE
  }
  const localReader = new LocalReader(partitions)
  const localWriter = new LocalWriter({
    partitions,
    produce: (topic, index, ...batch) => produceBatch(produce, { topic, index }, ...batch)
  })
  const handlers = {
    ...partitionRpcHandlers(localReader, localWriter),
    ...offsetResetHandlers(groups, image),
    ...shareStateHandlers(groups, image),
    ...abortHandlers(transactions, partitions, clock)
  }
  const services = new Map(Object.entries(handlers)) as unknown as Services
  peers.serve(services)
  const call = async (brokerId: number, name: RpcName, args: readonly unknown[]): Promise<unknown> => {
    try {
      if (brokerId === nodeId) return await services.get(name)?.(...(args as never[]))
      return await peers.ask(brokerId, name, args)
    } catch (error) {
      throw error instanceof CoordinatorError ? accessError(brokerId, error) : error
    }
  }
  const broker = (brokerId: number): PeerCall => ((name, args) => call(brokerId, name, args)) as PeerCall
  const router = new Router(clock, () => options.running() === null)
  const cluster = { nodeId, image, router, peer: broker }
  return {
    reader: new ClusterReader(cluster, localReader, partitions),
    writer: new ClusterWriter(cluster, localWriter),
    router,
    broker
  }
}

function accessError(brokerId: number, { errorName, message, cause }: CoordinatorError): DataAccessError {
  if (errorName === 'UNSUPPORTED_VERSION')
    return new DataAccessError(
      errorName,
      `broker ${brokerId} runs an older release: upgrade it, or connect to it directly`
    )
  const reason = (cause as PeerCallFailed | undefined)?.reason
  if (reason === 'unreachable') return new DataAccessError('NETWORK_EXCEPTION', `broker ${brokerId} is unreachable`)
  if (reason === 'unknown')
    return new DataAccessError('NETWORK_EXCEPTION', `broker ${brokerId} has not responded`, true)
  // A coordinator also reports these when its write is not committed in time.
  return new DataAccessError(errorName, message, ['NOT_COORDINATOR', 'COORDINATOR_NOT_AVAILABLE'].includes(errorName))
}

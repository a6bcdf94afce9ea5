// The interface between a broker and its cluster. A single broker is a cluster of one and implements it too.

import type { Clock } from '@streambus/base'
import type { Socket } from '@streambus/raft/network'
import type { LocalMetadata } from '../controller/broker-liveness.ts'
import type { ClusterCommands, LogReportSource } from '../controller/cluster-commands.ts'
import type { Commands } from '../controller/controller.ts'
import type { CLUSTER_COMMANDS } from '../controller/controller-apis.ts'
import { QuorumAdmin } from '../controller/quorum/quorum-admin.ts'
import type { QuorumNetwork } from '../controller/quorum/quorum-network.ts'
import type { Replication } from '../replica/replication/replication.ts'
import { NO_OTHER_BROKERS, type OtherBrokers, type Services } from '../rpc/other-brokers.ts'

export type RoutedCluster = Pick<ClusterCommands, (typeof CLUSTER_COMMANDS)[number]>

/** Commands that run on the active controller, whichever broker that is. */
export interface RoutedCommands {
  readonly controller: Commands
  readonly cluster: RoutedCluster
  readonly quorumAdmin: Pick<QuorumAdmin, 'describeQuorum' | 'changeVoter'>
}

export interface Connections {
  /** Serves the Fetch requests of a follower on broker `brokerId`. */
  take(socket: Socket, brokerId: number): void
  /** Closes all client connections. Clients may reconnect. */
  disconnectClients(): void
  /** Closes all current and future connections except those of these brokers. Null lifts the restriction. */
  restrictTo?(brokerIds: ReadonlySet<number> | null): void
}

export interface Peers extends OtherBrokers {
  /** The advertised `host:port` of the inter-broker listener; empty while there is none. */
  readonly address: string
  /** Whether this broker still has to be admitted by an existing cluster. */
  readonly isJoining: boolean
  /** The wall clock that a majority of brokers agrees with. */
  readonly clock: Clock
  /** The clock for partition logs, which is corrected only if it is behind; see ClusterClock. */
  readonly logClock: Clock
  /** Converts local time to the time that retention uses. Undefined if there is no other clock to compare with. */
  readonly retentionTimeMs: ((wallMs: number) => number) | undefined
  /** For how long at least one broker has been up. Absent for a single broker. */
  readonly uptimeMs?: () => number
  /**
   * `replication`, `network` and `survey` are for use by partition replication and the metadata log only. They are null
   * without an inter-broker listener.
   */
  readonly replication: Replication | null
  readonly network: QuorumNetwork | null
  readonly survey: LogReportSource | null

  /** Connects the local controller to the cluster. Called once, before `start`. */
  connect(local: LocalMetadata): RoutedCommands
  /** Registers RPC handlers for the other brokers. Each call adds to the earlier ones. */
  serve(services: Services): void
  /**
   * Calls `startLog` to open the metadata log, and resolves when this broker has caught up with the quorum, however
   * long an election takes. `checkCancelled` is called during waits until `ready`, and aborts the startup by throwing.
   */
  start(startLog: () => Promise<void>, checkCancelled: () => void): Promise<void>
  /** Unfences this broker. Called when clients can connect. */
  ready(connections: Connections): Promise<void>
  /** Moves partition and quorum leadership to other brokers. Resolves within seconds, even if that fails. */
  controlledShutdown(): Promise<void>
  stop(): void

  /** Called when this broker becomes the active controller. */
  onControllerActive(): void
  /** Waits until all metadata committed before the call is applied. False if no controller confirms that. */
  isUpToDate(): Promise<boolean>
  /** Waits for an imminent failover, so that clients are not sent to a dead leader. Null if none is imminent. */
  leadersSettled(): Promise<void> | null
  /** The monotonic time of the last contact with another broker, or null if there was no contact. */
  lastContactMs(brokerId: number): number | null
  /** Whether the last contact with another broker is within the session timeout. */
  isInContact(brokerId: number): boolean
  /** Whether this broker has lost contact with the controller, so that its partitions may have failed over. */
  mayBeFenced(): boolean
  /**
   * Null unless this process has just resumed from a pause, during which its partitions may have failed over. Then it
   * resolves after one attempt to catch up with the controller, even a failed one.
   */
  catchUpAfterPause(): Promise<void> | null
}

/** A cluster of one broker without an inter-broker listener. It must import none of the network code. */
export function singleBroker(clock: Clock): Peers {
  return {
    ...NO_OTHER_BROKERS,
    address: '',
    isJoining: false,
    clock,
    logClock: clock,
    retentionTimeMs: undefined,
    replication: null,
    network: null,
    survey: null,
    connect: ({ quorum, controller, cluster }) => ({
      controller,
      cluster,
      quorumAdmin: new QuorumAdmin({ quorum, clock, lastContactMs: () => null })
    }),
    serve() {},
    start: startLog => startLog(),
    async ready() {},
    async controlledShutdown() {},
    stop() {},
    onControllerActive() {},
    isUpToDate: async () => true,
    leadersSettled: () => null,
    lastContactMs: () => null,
    isInContact: () => false,
    mayBeFenced: () => false,
    catchUpAfterPause: () => null
  }
}

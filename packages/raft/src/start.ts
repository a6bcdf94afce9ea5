// Starts a standalone Raft node with the real clock, disk and sockets, and bootstraps a new cluster.

import { type Clock, type Disk, makeDurableDirectory, type Prng } from '@streambus/base'
import { nodeClock, nodeDisk, nodePrng } from '@streambus/base/node'
import { inNextTurn } from '@streambus/base/timers'
import type { Member } from './core/entry.ts'
import type { RaftLimits } from './core/options.ts'
import type { StoredState } from './core/raft.ts'
import { Driver } from './node/driver.ts'
import type { StateMachine } from './node/interfaces.ts'
import { RaftNode } from './raft-node.ts'
import { DiskStorage, type OpenedStorage } from './storage/disk-storage.ts'
import type { SnapshotDatabase } from './storage/snapshot-store.ts'
import { plainSockets, type Sockets } from './transport/sockets.ts'
import { TcpTransport, type TransportLimits } from './transport/tcp-transport.ts'

const HANDSHAKE_RETRY_MS = 100

export interface RaftNodeOptions<Result> {
  /** The cluster id. Connections from nodes of other clusters are rejected. */
  readonly cluster: string
  /** A readable name. The node id is this name plus a random suffix that is generated for each new disk. */
  readonly name: string
  /** The node's exclusive data directory. It is created if missing. */
  readonly directory: string
  /** The `host:port` to listen on. Port 0 picks a free port. */
  readonly listen: string
  /** The address that peers connect to, if it differs from `listen`. */
  readonly advertised?: string
  /**
   * The addresses of the initial voters, to bootstrap a new cluster. Every node must have the same list. A node that
   * already belongs to a cluster ignores it. Without it, a new node waits to be added.
   */
  readonly founders?: readonly string[]
  readonly machine: StateMachine<Result>
  /** A dedicated `abstract-level` database for snapshots, such as `new Level(path)`. Default: files in `directory`. */
  readonly snapshots?: SnapshotDatabase
  /** A snapshot is taken after this many bytes of log. Default: 16 MiB. */
  readonly snapshotAfterBytes?: number
  readonly limits?: Partial<RaftLimits>
  readonly transportLimits?: Partial<TransportLimits>
  /** The tick interval, which is the unit of the timeouts in `limits`. Default: 100. */
  readonly tickMs?: number
  /** The socket factory, such as `tlsSockets`. Default: plain TCP. */
  readonly sockets?: Sockets
  /** Called when this node is leader and has applied all entries of earlier terms. */
  readonly onLeading?: (term: number) => void
  readonly onDeposed?: () => void
  /** Called after a disk failure. The process must exit, not retry. Default: the error is thrown uncaught. */
  readonly onFatal?: (error: Error) => void
  /** Called when durable data is corrupt. The node fetches the data again, and keeps the corrupt files. */
  readonly onDamage?: (what: string) => void
  readonly clock?: Clock
  readonly disk?: Disk
  readonly prng?: Prng
}

/**
 * Starts a node. In a new cluster, the first of the initial voters waits until the others are reachable. Rejects if the
 * directory is locked or unreadable, or the address is in use.
 */
export async function startRaftNode<Result>(options: RaftNodeOptions<Result>): Promise<RaftNode<Result>> {
  const { disk = nodeDisk, directory } = options
  makeDurableDirectory(disk, directory)
  const lock = disk.lock(`${directory}/lock`)
  const closers: Closers = [() => lock.release()]
  try {
    return await startLocked(options, closers)
  } catch (error) {
    await closeAll(closers)
    throw error
  }
}

/** The close functions of the open resources, in the order of opening. */
type Closers = (() => Promise<void> | void)[]

async function closeAll(closers: Closers): Promise<void> {
  for (const close of closers.splice(0).toReversed()) await close()
}

async function startLocked<Result>(options: RaftNodeOptions<Result>, closers: Closers): Promise<RaftNode<Result>> {
  const { clock = nodeClock, disk = nodeDisk, prng = nodePrng, cluster, name } = options
  const identity = { cluster, id: `${name}-${randomHex(prng, 4)}` }
  const onFatal = options.onFatal ?? throwUncaught
  const opened = await DiskStorage.open({ ...options, disk, clock, identity, onFatal })
  closers.push(() => opened.storage.close())
  // No closure may refer to `opened`, or it would keep the snapshot and the log of this start alive.
  const wasNew = isNew(opened)
  let driver: Driver<Result> | null = null
  const transport = new TcpTransport({
    cluster,
    clock,
    id: opened.identity.id,
    incarnation: randomHex(prng, 8),
    advertised: options.advertised,
    sockets: options.sockets ?? plainSockets(),
    limits: options.transportLimits ?? {},
    isNew: () => (driver === null ? wasNew : driver.raft.membership.voters.length === 0),
    receive: message => driver?.receive(message),
    connected: peer => driver?.peerConnected(peer),
    gone: peer => driver?.peerGone(peer)
  })
  closers.push(() => transport.close())
  const address = await transport.listen(options.listen)
  const stored = await bootstrapIfNew(options, { opened, transport, address, clock })
  if (opened.pieces.length > 0) options.machine.restore(opened.pieces)
  driver = new Driver({
    ...options,
    id: opened.identity.id,
    stored,
    storage: opened.storage,
    prng,
    snapshotAfterBytes: options.snapshotAfterBytes ?? 16 * 1024 * 1024,
    keepEntries: 1_000,
    send: message => transport.send(message),
    defer: inNextTurn,
    onMembership: ({ voters, learners }) => transport.setMembers([...voters, ...learners])
  })
  const close = (): Promise<void> => closeAll(closers)
  return new RaftNode({ driver, transport, clock, address, tickMs: options.tickMs ?? 100, close })
}

interface BootstrapContext {
  readonly opened: OpenedStorage
  readonly transport: TcpTransport
  readonly address: string
  readonly clock: Clock
}

async function bootstrapIfNew<Result>(
  { founders = [], machine }: RaftNodeOptions<Result>,
  { opened, transport, address, clock }: BootstrapContext
): Promise<StoredState> {
  if (!isNew(opened)) return opened.stored
  const self = { id: opened.identity.id, address }
  const voters = await discoverInitialVoters(founders, self, transport, clock)
  return voters === null ? opened.stored : opened.storage.bootstrap({ voters, learners: [] }, machine.snapshot())
}

/**
 * Returns the initial voters if this node should bootstrap the cluster, which only the first in the list does. Waits
 * for a handshake with all others. If one already belongs to a cluster, this node has lost its disk and must be added
 * again, so the result is null.
 */
async function discoverInitialVoters(
  voterAddresses: readonly string[],
  self: Member,
  transport: TcpTransport,
  clock: Clock
): Promise<readonly Member[] | null> {
  if (voterAddresses.length === 0) return null
  if (voterAddresses.length === 1) return [self]
  if (voterAddresses[0] !== self.address) return null
  const peers = await Promise.all(
    voterAddresses.slice(1).map(async address => {
      for (;;) {
        const response = await transport.handshake(address).catch(() => null)
        if (response !== null) return { id: response.id, address, isNew: response.isNew }
        await new Promise<void>(resolve => clock.after(HANDSHAKE_RETRY_MS, resolve))
      }
    })
  )
  if (peers.some(peer => !peer.isNew)) return null
  return [self, ...peers.map(({ id, address }) => ({ id, address }))]
}

function isNew({ stored }: OpenedStorage): boolean {
  return stored.snapshot.membership.voters.length === 0 && stored.entries.length === 0
}

function randomHex(prng: Prng, bytes: number): string {
  return Buffer.from(prng.bytes(bytes)).toString('hex')
}

function throwUncaught(error: Error): void {
  inNextTurn(() => {
    throw error
  })
}

// Loads and writes the state of share partitions on their groups' coordinators, across a failover.
import type { Clock } from '@streambus/base'
import { afterTurn } from '@streambus/base/scheduling'
import { type ErrorName, Errors } from '@streambus/protocol'
import { WRITE_TIMEOUT_MS } from '../partition-access/cluster-access.ts'
import { DataAccessError, type Outcome } from '../partition-access/partition-access.ts'
import type { Route, Router } from '../partition-access/router.ts'
import type { ShareLoad, ShareLoadResponse, SharePage, ShareWrite } from '../rpc/share-state.ts'

/** Keeps requests small, because they share the inter-broker connection with Raft. */
const REQUEST_BYTES_MAX = 512 * 1024

export interface StateStore {
  /** Loads the whole state of a share partition. Rejects with DataAccessError. */
  load(request: Omit<ShareLoad, 'fromSlot'>): Promise<Omit<ShareLoadResponse, 'nextSlot'>>
  /** Builds the write at the end of this event loop turn, and resolves with null once it is committed. */
  write(take: () => ShareWrite): Promise<DataAccessError | null>
}

export interface StateClientOptions {
  readonly clock: Clock
  readonly router: Router
  /** Returns the broker id of the group's coordinator, or −1 if there is none. */
  readonly coordinatorOf: (groupId: string) => number
  readonly load: (brokerId: number, request: ShareLoad) => Promise<ShareLoadResponse>
  readonly write: (brokerId: number, writes: readonly ShareWrite[]) => Promise<readonly string[]>
}

interface PendingWrite {
  readonly write: ShareWrite
  readonly resolve: (error: DataAccessError | null) => void
}

export class StateClient implements StateStore {
  readonly #options: StateClientOptions
  #queuedWrites: (() => PendingWrite)[] = []

  constructor(options: StateClientOptions) {
    this.#options = options
  }

  async load(request: Omit<ShareLoad, 'fromSlot'>): Promise<Omit<ShareLoadResponse, 'nextSlot'>> {
    const { router, load } = this.#options
    const pages: SharePage[] = []
    for (let fromSlot = 0; ;) {
      const part = await router.one(this.#route(request.groupId), id => load(id, { ...request, fromSlot }))
      pages.push(...part.pages)
      if (part.nextSlot === null) return { ...part, pages }
      fromSlot = part.nextSlot
    }
  }

  write(buildWrite: () => ShareWrite): Promise<DataAccessError | null> {
    if (this.#queuedWrites.length === 0) afterTurn(this.#options.clock, () => this.#sendAll())
    return new Promise(resolve => void this.#queuedWrites.push(() => ({ write: buildWrite(), resolve })))
  }

  /** A request has the writes of one group, so that an unavailable coordinator delays no other group. */
  #sendAll(): void {
    const pendingWrites = this.#queuedWrites.splice(0).map(buildWrite => buildWrite())
    for (const [groupId, groupWrites] of Map.groupBy(pendingWrites, ({ write }) => write.groupId)) {
      let requestWrites: PendingWrite[] = []
      let bytes = 0
      for (const each of groupWrites) {
        requestWrites.push(each)
        for (const page of each.write.pages) bytes += page.bytes?.length ?? 0
        if (bytes < REQUEST_BYTES_MAX && each !== groupWrites.at(-1)) continue
        void this.#send(groupId, requestWrites)
        requestWrites = []
        bytes = 0
      }
    }
  }

  async #send(groupId: string, pendingWrites: readonly PendingWrite[]): Promise<void> {
    const { router, write } = this.#options
    const outcomes = await router.each(
      pendingWrites.map(each => each.write),
      this.#route(groupId),
      async (brokerId, writes) => ((await write(brokerId, writes)) as readonly ErrorName[]).map(errorOf)
    )
    for (const [index, { resolve }] of pendingWrites.entries()) resolve(outcomes[index] as DataAccessError | null)
  }

  #route(groupId: string): Route<unknown> {
    const locate = (): Outcome<number> => {
      const brokerId = this.#options.coordinatorOf(groupId)
      return brokerId >= 0 ? brokerId : (errorOf('COORDINATOR_NOT_AVAILABLE') as DataAccessError)
    }
    return { locate, timeoutMs: WRITE_TIMEOUT_MS }
  }
}

function errorOf(name: ErrorName): DataAccessError | null {
  return name === 'NONE' ? null : new DataAccessError(name, Errors[name].message)
}

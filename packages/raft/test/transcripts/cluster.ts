// A cluster that does only what a transcript tells it to: nothing ticks, arrives or reaches a disk by itself.
import type { Entry, NodeId, Position, SnapshotInfo } from '../../src/core/entry.ts'
import { Driver } from '../../src/node/driver.ts'
import type { NodeMessage } from '../../src/node/interfaces.ts'
import type { Outcome } from '../../src/node/pending-requests.ts'
import { SimDisk } from '../sim/disk.ts'
import { SimMachine } from '../sim/machine.ts'
import { SIM_LIMITS } from '../sim/process.ts'
import type { DiskWorld, Opened } from '../sim/process-disk.ts'
import { membershipText, messageText, positionText } from '../text.ts'

interface Node {
  readonly id: NodeId
  readonly disk: SimDisk
  driver: Driver<number> | null
  /** The node's pending disk operations. */
  pending: (() => void)[]
  isDiskHeld: boolean
}

/** Election timeouts are not randomized, because the transcript decides which node campaigns. */
const FIXED_PRNG = { u32: () => SIM_LIMITS.electionTicks / 2, bytes: (count: number) => new Uint8Array(count) }

export class TranscriptCluster {
  /** Applies to nodes that start later. */
  messageBytesMax = 1_000
  readonly #nodes = new Map<NodeId, Node>()
  readonly #cuts = new Set<NodeId>()
  #messages: NodeMessage[] = []
  #lines: string[] = []

  /** Returns the events since the last call. */
  takeLines(): string[] {
    return this.#lines.splice(0)
  }

  add(id: NodeId, first: SnapshotInfo | undefined, terms: readonly number[] = []): void {
    const disk = new SimDisk(first)
    if (terms.length > 0) this.#fill(disk, terms)
    this.#nodes.set(id, { id, disk, driver: null, pending: [], isDiskHeld: false })
    this.start(id)
  }

  start(id: NodeId): void {
    const node = this.#node(id)
    const world: DiskWorld = {
      isWriteLate: true,
      later: run => void node.pending.push(run),
      enter: run => run(),
      point: () => {},
      synced: () => {},
      failed: () => {}
    }
    node.disk.open(world, found => this.#begin(node, found))
  }

  #begin(node: Node, { stored, pieces, storage }: Opened): void {
    const machine = new SimMachine(() => {})
    machine.restore(pieces)
    node.driver = new Driver({
      id: node.id,
      stored,
      machine,
      prng: FIXED_PRNG,
      limits: { ...SIM_LIMITS, messageBytesMax: this.messageBytesMax },
      snapshotAfterBytes: Number.MAX_SAFE_INTEGER,
      keepEntries: 0,
      storage,
      send: message => void this.#messages.push(message)
    })
  }

  /** With `isPowerLost`, unsynced writes are lost too. */
  stop(id: NodeId, isPowerLost: boolean): void {
    const node = this.#node(id)
    node.driver?.stop()
    node.driver = null
    node.pending = []
    if (isPowerLost) node.disk.cutPower(0)
    else node.disk.endProcess()
  }

  damage(id: NodeId, percent: number): void {
    this.#node(id).disk.rot(percent / 100)
  }

  cut(id: NodeId, isCut: boolean): void {
    if (isCut) this.#cuts.add(id)
    else this.#cuts.delete(id)
  }

  holdDisk(id: NodeId, isHeld: boolean): void {
    this.#node(id).isDiskHeld = isHeld
  }

  /** Ticks one node until it campaigns or steps down. */
  timeout(id: NodeId): void {
    const driver = this.driver(id)
    const { role, term } = driver.raft
    for (let tick = 0; tick < 3 * SIM_LIMITS.electionTicks; tick++) {
      driver.tick()
      if (driver.raft.role !== role || driver.raft.term !== term) return
    }
  }

  /** Ticks a node for the minimum election timeout, so that it grants votes but does not campaign yet. */
  quiet(id: NodeId): void {
    for (let tick = 0; tick < SIM_LIMITS.electionTicks; tick++) this.driver(id).tick()
  }

  driver(id: NodeId): Driver<number> {
    const { driver } = this.#node(id)
    if (driver === null) throw new Error(`${id} does not run`)
    return driver
  }

  response(what: string): (outcome: Outcome<number | null>) => void {
    return outcome => this.print(`${what}: ${outcome.isDone ? 'done' : outcome.why}`)
  }

  print(line: string): void {
    this.#lines.push(line)
  }

  /** Runs disk operations and delivers messages until none are left. */
  settle(): void {
    for (let step = 0; step < 10_000; step++) if (!this.runDisks() && !this.#deliverNext()) return
    throw new Error('the cluster does not come to rest')
  }

  /** Delivers only the messages now in flight from `from` to `to`. */
  deliver(from: NodeId, to: NodeId): void {
    const isMeant = (message: NodeMessage): boolean => message.from === from && message.to === to
    const messages = this.#messages.filter(isMeant)
    this.#messages = this.#messages.filter(message => !isMeant(message))
    for (const message of messages) this.#give(message)
  }

  loseMessages(): void {
    this.#messages = []
  }

  describe(): void {
    for (const { id, driver } of this.#nodes.values()) {
      if (driver === null) this.print(`${id} does not run`)
      else {
        const { role, term, commitIndex, log, membership } = driver.raft
        const entries = log.slice(log.firstIndex, log.lastIndex + 1).map(positionText)
        const first = log.firstIndex > 1 ? [`… ${log.firstIndex - 1}`] : []
        const recovering = driver.raft.isRecovering ? ', has lost entries' : ''
        const line = `${id} ${role}, term ${term}, committed ${commitIndex}, members ${membershipText(membership)}${recovering}`
        this.print(`${line}: ${[...first, ...entries].join(' ')}`)
      }
    }
  }

  /** Runs the node's oldest pending disk operation. */
  stepDisk(id: NodeId): void {
    this.#node(id).pending.shift()?.()
  }

  runDisks(): boolean {
    let isBusy = false
    for (const node of this.#nodes.values()) {
      if (node.isDiskHeld) continue
      for (const run of node.pending.splice(0)) {
        run()
        isBusy = true
      }
    }
    return isBusy
  }

  #deliverNext(): boolean {
    const message = this.#messages.shift()
    if (message !== undefined) this.#give(message)
    return message !== undefined
  }

  #give(message: NodeMessage): void {
    const driver = this.#nodes.get(message.to)?.driver ?? null
    const isLost = this.#cuts.has(message.from) || this.#cuts.has(message.to) || driver === null
    this.print(`${messageText(message)}${isLost ? '  (lost)' : ''}`)
    if (!isLost) driver?.receive(message)
  }

  #node(id: NodeId): Node {
    const node = this.#nodes.get(id)
    if (node === undefined) throw new Error(`there is no ${id}`)
    return node
  }

  #fill(disk: SimDisk, terms: readonly number[]): void {
    const entries = terms.map((term, i): Entry => ({ index: i + 1, term, kind: 'command', command: Buffer.from('x') }))
    const last = entries.at(-1) as Position
    const world = {
      isWriteLate: false,
      later: (run: () => void) => run(),
      enter() {},
      point() {},
      synced() {},
      failed() {}
    }
    disk.storage(world).write({ sequence: 1, vote: { term: last.term, vote: null }, restart: null, entries }, () => {})
  }
}

// The public API of a Raft node.
import type { Clock } from '@streambus/base'
import type { Member, NodeId } from './core/entry.ts'
import type { MembershipChange } from './core/membership.ts'
import type { Role } from './core/raft.ts'
import { RaftError } from './errors.ts'
import { changeMembers } from './node/change-members.ts'
import type { Driver } from './node/driver.ts'
import type { Outcome } from './node/outcome.ts'
import type { TcpTransport } from './transport/tcp-transport.ts'

const RETRY_MS = 50
/** How long a clean stop waits for somebody else to lead. */
const HAND_OVER_MS = 1_000

export interface RaftStatus {
  readonly id: NodeId
  readonly address: string
  readonly role: Role
  readonly term: number
  readonly leader: Member | null
  readonly voters: readonly Member[]
  readonly learners: readonly Member[]
  readonly commitIndex: number
  readonly appliedIndex: number
  /** It has lost entries and does not vote before a leader has sent them again. */
  readonly isRecovering: boolean
}

export interface RaftNodeParts<Result> {
  readonly driver: Driver<Result>
  readonly transport: TcpTransport
  readonly clock: Clock
  readonly address: string
  readonly tickMs: number
  /** Closes what the node has open. */
  close(): Promise<void>
}

/** `startRaftNode` makes one. Everything that can be refused rejects with RaftError. */
export class RaftNode<Result> {
  readonly #parts: RaftNodeParts<Result>
  #isStopped = false

  constructor(parts: RaftNodeParts<Result>) {
    this.#parts = parts
    this.#tick()
  }

  get status(): RaftStatus {
    const { raft } = this.#parts.driver
    const { role, term, commitIndex, appliedIndex, isRecovering } = raft
    const { voters, learners } = raft.membership
    const leader = [...voters, ...learners].find(({ id }) => id === raft.leader) ?? null
    const { address } = this.#parts
    return { id: raft.id, address, role, term, leader, voters, learners, commitIndex, appliedIndex, isRecovering }
  }

  /** Resolves with what the state machine returned, when the command is durable on a majority and applied here. */
  propose(command: Uint8Array): Promise<Result> {
    return new Promise((resolve, reject) => {
      this.#parts.driver.propose(command, outcome => this.#settle(outcome, resolve, reject))
    })
  }

  /**
   * Resolves when this node's state machine has everything that was committed before the call, proven by a majority:
   * what is read from it then, without another `await`, is not stale.
   */
  read(): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#parts.driver.read(outcome => this.#settle(outcome, () => resolve(), reject))
    })
  }

  /** The node at `address` gets the log and then votes. Resolves with its id when it does. Only on the leader. */
  async addMember(address: string): Promise<NodeId> {
    const { id } = await this.#parts.transport.meet(address)
    const { voters, learners } = this.status
    if (voters.some(voter => voter.id === id)) return id
    if (!learners.some(learner => learner.id === id)) {
      await this.#change({ kind: 'add-learner', member: { id, address } })
    }
    await this.#change({ kind: 'promote', id })
    return id
  }

  /** Only on the leader, which may remove itself. Resolves when it is committed. */
  async removeMember(id: NodeId): Promise<void> {
    await this.#change({ kind: 'remove', id })
  }

  /** Another voter leads, `to` or the one that has most; resolves when this node does not lead any more. */
  async handOver(to: NodeId | null = null): Promise<void> {
    const { driver } = this.#parts
    const refusal = driver.raft.handOver(to)
    driver.work()
    if (refusal !== null) throw this.#error(refusal)
    while (driver.raft.role === 'leader' && driver.raft.isHandingOver) await this.#pause()
    if (driver.raft.role === 'leader') throw this.#error('handing-over')
  }

  /** A leader lets somebody else lead first, so that nobody has to notice that it is gone. */
  async stop(): Promise<void> {
    if (this.#isStopped) return
    const { driver, clock } = this.#parts
    const untilMs = clock.monotonicMs() + HAND_OVER_MS
    if (driver.raft.role === 'leader' && driver.raft.handOver() === null) {
      driver.work()
      while (driver.raft.role === 'leader' && clock.monotonicMs() < untilMs) await this.#pause()
    }
    this.#isStopped = true
    driver.stop()
    await this.#parts.close()
  }

  async #change(change: MembershipChange): Promise<void> {
    const { driver, clock } = this.#parts
    for (;;) {
      const refusal = await changeMembers(driver, change, clock)
      if (refusal === null) return
      if (refusal !== 'not-caught-up') throw this.#error(refusal)
      await this.#pause()
    }
  }

  #settle<T>(outcome: Outcome<T>, resolve: (result: T) => void, reject: (error: Error) => void): void {
    if (outcome.isDone) resolve(outcome.result)
    else reject(this.#error(outcome.why))
  }

  #error(code: RaftError['code']): RaftError {
    const { leader, id } = this.status
    return new RaftError(code, leader === null || leader.id === id ? null : leader.address)
  }

  #pause(): Promise<void> {
    return new Promise(resolve => this.#parts.clock.after(RETRY_MS, resolve))
  }

  #tick(): void {
    const { clock, driver, tickMs } = this.#parts
    clock.after(tickMs, () => {
      if (this.#isStopped) return
      driver.tick()
      this.#tick()
    })
  }
}

// The public API of a standalone Raft node, and its errors.
import type { Clock } from '@streambus/base'
import type { Member, NodeId } from './core/entry.ts'
import type { MembershipChange } from './core/membership.ts'
import type { Rejection, Role } from './core/raft.ts'
import { changeMembers, type Driver } from './node/driver.ts'
import type { Outcome } from './node/pending-requests.ts'
import type { TcpTransport } from './transport/tcp-transport.ts'

const RETRY_MS = 50
/** How long a graceful shutdown waits for the leadership transfer. */
const TRANSFER_TIMEOUT_MS = 1_000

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
  /** Whether the node has lost durable entries. It does not vote until a leader has resent them. */
  readonly isRecovering: boolean
}

export interface RaftNodeParts<Result> {
  readonly driver: Driver<Result>
  readonly transport: TcpTransport
  readonly clock: Clock
  readonly address: string
  readonly tickMs: number
  /** Closes the node's transport and storage. */
  close(): Promise<void>
}

/** A standalone Raft node, created by `startRaftNode`. A request that Raft rejects fails with RaftError. */
export class RaftNode<Result> {
  readonly #components: RaftNodeParts<Result>
  #isStopped = false

  constructor(parts: RaftNodeParts<Result>) {
    this.#components = parts
    this.#tick()
  }

  get status(): RaftStatus {
    const { raft } = this.#components.driver
    const { role, term, commitIndex, appliedIndex, isRecovering } = raft
    const { voters, learners } = raft.membership
    const leader = [...voters, ...learners].find(({ id }) => id === raft.leader) ?? null
    const { address } = this.#components
    return { id: raft.id, address, role, term, leader, voters, learners, commitIndex, appliedIndex, isRecovering }
  }

  /** Resolves with what the state machine returned, when the command is durable on a majority and applied here. */
  propose(command: Uint8Array): Promise<Result> {
    return new Promise((resolve, reject) => {
      this.#components.driver.propose(command, outcome => this.#settle(outcome, resolve, reject))
    })
  }

  /**
   * A linearizable read barrier. Resolves when a majority has confirmed the leadership and all entries committed before
   * the call are applied. Read the state machine then, without another `await`.
   */
  read(): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#components.driver.read(outcome => this.#settle(outcome, () => resolve(), reject))
    })
  }

  /** Adds the node at `address` as a learner, promotes it to voter, and resolves with its id. Leader only. */
  async addMember(address: string): Promise<NodeId> {
    const { id } = await this.#components.transport.handshake(address)
    const { voters, learners } = this.status
    if (voters.some(voter => voter.id === id)) return id
    if (!learners.some(learner => learner.id === id)) {
      await this.#changeMembership({ kind: 'add-learner', member: { id, address } })
    }
    await this.#changeMembership({ kind: 'promote', id })
    return id
  }

  /** Removes a member, which may be the leader itself, and resolves when the change is committed. Leader only. */
  async removeMember(id: NodeId): Promise<void> {
    await this.#changeMembership({ kind: 'remove', id })
  }

  /** Transfers leadership to voter `to`, or to one that the leader picks. Resolves when this node has stepped down. */
  async transferLeadership(to: NodeId | null = null): Promise<void> {
    const { driver } = this.#components
    const rejection = driver.raft.transferLeadership(to)
    driver.work()
    if (rejection !== null) throw this.#error(rejection)
    while (driver.raft.role === 'leader' && driver.raft.isTransferringLeadership) await this.#waitBeforeRetry()
    if (driver.raft.role === 'leader') throw this.#error('handing-over')
  }

  /** Shuts down gracefully. A leader first transfers its leadership, so that no failure detection is needed. */
  async stop(): Promise<void> {
    if (this.#isStopped) return
    const { driver, clock } = this.#components
    const deadlineMs = clock.monotonicMs() + TRANSFER_TIMEOUT_MS
    if (driver.raft.role === 'leader' && driver.raft.transferLeadership() === null) {
      driver.work()
      while (driver.raft.role === 'leader' && clock.monotonicMs() < deadlineMs) await this.#waitBeforeRetry()
    }
    this.#isStopped = true
    driver.stop()
    await this.#components.close()
  }

  async #changeMembership(change: MembershipChange): Promise<void> {
    const { driver, clock } = this.#components
    for (;;) {
      const rejection = await changeMembers(driver, change, clock)
      if (rejection === null) return
      if (rejection !== 'not-caught-up') throw this.#error(rejection)
      await this.#waitBeforeRetry()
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

  #waitBeforeRetry(): Promise<void> {
    return new Promise(resolve => this.#components.clock.after(RETRY_MS, resolve))
  }

  #tick(): void {
    const { clock, driver, tickMs } = this.#components
    clock.after(tickMs, () => {
      if (this.#isStopped) return
      driver.tick()
      this.#tick()
    })
  }

  /** @deprecated Use `transferLeadership`. */
  handOver(to: NodeId | null = null): Promise<void> {
    return this.transferLeadership(to)
  }
}

/**
 * A failed proposal, read or membership change. With code `not-leader`, retry at `leader`. With `unknown`, this node
 * lost leadership or shut down, and the command may or may not be applied. `Rejection` explains the other codes.
 */
export class RaftError extends Error {
  override readonly name = 'RaftError'
  readonly code: Rejection | 'unknown'
  /** The leader's address, or null if no leader is known. */
  readonly leader: string | null

  constructor(code: Rejection | 'unknown', leader: string | null) {
    super(`${ERROR_MESSAGES[code]}${leader === null ? '' : `; the leader is ${leader}`}`)
    this.code = code
    this.leader = leader
  }
}

const ERROR_MESSAGES: Readonly<Record<RaftError['code'], string>> = {
  'not-leader': 'this node is not the leader',
  'handing-over': 'a leadership transfer is in progress; try again',
  busy: 'too many uncommitted proposals; try again',
  'too-large': 'the command is larger than commandBytesMax',
  'no-room': 'the disk of the leader is full; free space and try again',
  'not-ready': 'the leader has not committed an entry in its term yet; try again',
  'change-pending': 'another membership change is in progress; try again',
  'not-caught-up': 'the new member is too far behind to become a voter; try again',
  senseless: 'the membership change has no effect, or would leave no voter',
  unknown: 'this node lost leadership before the command was committed: it may or may not be applied'
}

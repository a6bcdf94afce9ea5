// The only consumer of a group. In either cluster, it must resume exactly at the group's last commit.
import { coordinatorOf } from '@streambus/client'
import * as protocol from '@streambus/protocol'
import type { PartitionLedger } from '../../../../faults/safety/ledger.ts'
import { readReplica } from '../../../../faults/safety/read-replica.ts'
import { errorName, finalError, retrying } from '../../../../faults/safety/session.ts'
import { holds } from '../../../kit/violation.ts'
import type { ClientProcess, SimCluster } from '../../sim-cluster.ts'
import { type Commit, type GroupModel, partitionIn } from './model.ts'

const SESSION_TIMEOUT_MS = 45_000
const MEMBER_ERRORS = [
  'UNKNOWN_MEMBER_ID',
  'ILLEGAL_GENERATION',
  'STALE_MEMBER_EPOCH',
  'FENCED_MEMBER_EPOCH',
  'REBALANCE_IN_PROGRESS',
  'MEMBER_ID_REQUIRED'
]

export class Consumer {
  readonly session: ClientProcess
  readonly #cluster: SimCluster
  readonly #group: GroupModel
  readonly #input: PartitionLedger
  #memberId = ''
  /** The generation or member epoch. -1 while the consumer is not a member. */
  #epoch = -1

  constructor(cluster: SimCluster, group: GroupModel, input: PartitionLedger) {
    this.session = cluster.session()
    this.#cluster = cluster
    this.#group = group
    this.#input = input
  }

  get isMember(): boolean {
    return this.#epoch >= 0
  }

  /** Reads from the committed offset, and resolves with the next offset to commit. */
  poll(): Promise<number> {
    const input = this.#input
    return retrying(this.session, async () => {
      await this.#heartbeat()
      const fromOffset = await this.#fetchOffset()
      const { connection, leaderEpoch } = await this.session.client.leader(input.topic.name, input.index)
      const view = await readReplica(connection, partitionIn(this.#cluster, input), { fromOffset, leaderEpoch })
      input.checkView(view, `the leader that group ${this.#group.id} reads`, fromOffset)
      if (view.problem !== null) this.session.client.forget()
      return view.endOffset
    })
  }

  async commit(offset: number): Promise<void> {
    const { id: groupId, commits } = this.#group
    const commit: Commit = { offset, transaction: { outcome: 'committing' } }
    const committedMetadata = String(commits.push(commit) - 1)
    const partitions = [{ partitionIndex: this.#input.index, committedOffset: offset, committedMetadata }]
    const topics = [{ name: this.#input.topic.name, partitions }]
    await retrying(this.session, async () => {
      if (!this.isMember) await this.#heartbeat()
      const request = { groupId, generationIdOrMemberEpoch: this.#epoch, memberId: this.#memberId, topics }
      this.#check((await this.#send(protocol.offsetCommitApi, request, 9)).topics[0]?.partitions[0]?.errorCode)
    })
    commit.transaction.outcome = 'committed'
  }

  async leave(): Promise<void> {
    if (!this.isMember) return
    const member = { groupId: this.#group.id, memberId: this.#memberId }
    await retrying(this.session, async () => {
      const { errorCode } = await (member.groupId === 'classic'
        ? this.#send(protocol.leaveGroupApi, member, 2)
        : this.#send(protocol.consumerGroupHeartbeatApi, { ...member, memberEpoch: -1 }, 1))
      finalError(errorCode)
    })
  }

  /** Joins the group if necessary. */
  async #heartbeat(): Promise<void> {
    const groupId = this.#group.id
    if (groupId === 'consumer') {
      this.#memberId = this.session.name
      const join = {
        memberEpoch: 0,
        rebalanceTimeoutMs: SESSION_TIMEOUT_MS,
        subscribedTopicNames: [this.#input.topic.name],
        topicPartitions: []
      }
      const request = { groupId, memberId: this.#memberId, ...(this.isMember ? { memberEpoch: this.#epoch } : join) }
      const { errorCode, memberEpoch } = await this.#send(protocol.consumerGroupHeartbeatApi, request, 1)
      this.#check(errorCode)
      this.#epoch = memberEpoch
    } else if (groupId === 'classic' && !this.isMember) await this.#joinClassic()
  }

  /** Afterwards, the member's commits count as its heartbeats. */
  async #joinClassic(): Promise<void> {
    const groupId = this.#group.id
    const protocols = [{ name: 'range', metadata: Buffer.alloc(0) }]
    const timeouts = { sessionTimeoutMs: SESSION_TIMEOUT_MS, rebalanceTimeoutMs: 1_000 }
    const request = { groupId, memberId: this.#memberId, protocolType: 'consumer', protocols, ...timeouts }
    const { errorCode, memberId, generationId } = await this.#send(protocol.joinGroupApi, request, 4)
    if (errorName(errorCode) === 'MEMBER_ID_REQUIRED') this.#memberId = memberId
    this.#check(errorCode)
    const sync = { groupId, memberId, generationId, assignments: [] }
    this.#check((await this.#send(protocol.syncGroupApi, sync, 2)).errorCode)
    this.#epoch = generationId
  }

  /** The response also decides the commits whose results were unknown. */
  async #fetchOffset(): Promise<number> {
    const { id: groupId, commits } = this.#group
    const groups = [{ groupId, topics: [{ name: this.#input.topic.name, partitionIndexes: [this.#input.index] }] }]
    const [group] = (await this.#send(protocol.offsetFetchApi, { groups, requireStable: true }, 8)).groups
    this.#check(group?.errorCode)
    const { errorCode, committedOffset = -1, metadata } = group?.topics[0]?.partitions[0] ?? {}
    this.#check(errorCode)
    const index = committedOffset < 0 ? -1 : Number(metadata)
    const resumes = `group ${groupId} resumes at offset ${committedOffset} (commit ${index})`
    if (index !== -1) {
      const commit = commits[index]
      const isValid = commit?.offset === committedOffset && commit.transaction.outcome.startsWith('commit')
      holds(isValid, 'GROUP_SKIPS', () => `${resumes}, which is ${JSON.stringify(commit)}`)
      commit.transaction.outcome = 'committed'
    }
    for (const { offset, transaction } of commits.slice(index + 1)) {
      holds(transaction.outcome !== 'committed', 'GROUP_REPEATS', () => `${resumes}, but later committed ${offset}`)
      transaction.outcome = 'aborted'
    }
    return Math.max(committedOffset, 0)
  }

  /** Throws a Violation for an error that a Kafka consumer would not retry. */
  #check(errorCode: number | undefined): void {
    const error = finalError(errorCode)
    if (error === 'NONE') return
    holds(MEMBER_ERRORS.includes(error), 'REJECTED', () => `group ${this.#group.id} gets ${error}`)
    this.#epoch = -1
    if (error === 'UNKNOWN_MEMBER_ID') this.#memberId = ''
    throw new Error(error)
  }

  async #send<Req, Res>(api: protocol.ApiSchema<Req, Res>, body: protocol.Input<Req>, version: number): Promise<Res> {
    return (await coordinatorOf(this.session.client, this.#group.id)).send(api, body, { version })
  }
}

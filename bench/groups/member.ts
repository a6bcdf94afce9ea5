// A benchmark client that joins a group with the classic protocol on its own connection.
import {
  type ApiSchema,
  decodeResponse,
  encodeRequestFrame,
  findCoordinatorApi,
  heartbeatApi,
  type Input,
  joinGroupApi,
  type Message,
  offsetCommitApi,
  syncGroupApi
} from '@streambus/protocol'
import { encodeSubscription } from '@streambus/protocol/consumer-protocol'
import { type Address, Caller } from '../wire-socket.ts'

const MEMBER_ID_REQUIRED = 79
const REBALANCE_IN_PROGRESS = 27
const SUBSCRIPTION = encodeSubscription({ version: 0, topics: ['bench'] })

type Joined = Message<typeof joinGroupApi.response>

export class BenchMember {
  readonly #caller: Caller
  readonly #groupId: string
  memberId = ''
  generationId = -1
  isLeader = false

  private constructor(caller: Caller, groupId: string) {
    this.#caller = caller
    this.#groupId = groupId
  }

  static async connect(address: Address, groupId: string): Promise<BenchMember> {
    const member = new BenchMember(await Caller.connect(address), groupId)
    const found = await member.#request(findCoordinatorApi, 4, { keyType: 0, coordinatorKeys: [groupId] })
    if (found.coordinators[0]?.errorCode !== 0) throw new Error(`no coordinator: ${JSON.stringify(found)}`)
    return member
  }

  /** Resolves when the join phase is over. */
  async join(): Promise<Joined> {
    const response = await this.#join()
    if (response.errorCode !== MEMBER_ID_REQUIRED) return this.#onJoinResponse(response)
    this.memberId = response.memberId
    return this.#onJoinResponse(await this.#join())
  }

  /** Sends SyncGroup, in which the leader assigns ten bytes to each member. Returns false if a rebalance has begun. */
  async sync(joined: Joined): Promise<boolean> {
    const assignments = this.isLeader
      ? joined.members.map(({ memberId }) => ({ memberId, assignment: Buffer.alloc(10) }))
      : []
    const { memberId, generationId } = this
    const response = await this.#request(syncGroupApi, 3, {
      groupId: this.#groupId,
      generationId,
      memberId,
      assignments
    })
    if (response.errorCode === REBALANCE_IN_PROGRESS) return false
    if (response.errorCode !== 0 || response.assignment.length !== 10)
      throw new Error(`sync failed: ${response.errorCode}`)
    return true
  }

  /** Returns false if a rebalance has begun. */
  async heartbeat(): Promise<boolean> {
    const { memberId, generationId } = this
    const { errorCode } = await this.#request(heartbeatApi, 4, { groupId: this.#groupId, generationId, memberId })
    if (errorCode !== 0 && errorCode !== REBALANCE_IN_PROGRESS) throw new Error(`heartbeat failed: ${errorCode}`)
    return errorCode === 0
  }

  async commit(offset: number): Promise<void> {
    const partitions = [{ partitionIndex: 0, committedOffset: offset, committedMetadata: '' }]
    const response = await this.#request(offsetCommitApi, 8, {
      groupId: this.#groupId,
      generationIdOrMemberEpoch: this.generationId,
      memberId: this.memberId,
      topics: [{ name: 'bench', partitions }]
    })
    const errorCode = response.topics[0]?.partitions[0]?.errorCode
    if (errorCode !== 0) throw new Error(`commit failed: ${errorCode}`)
  }

  close(): Promise<void> {
    return this.#caller.close()
  }

  #onJoinResponse(response: Joined): Joined {
    if (response.errorCode !== 0) throw new Error(`join failed: ${response.errorCode}`)
    this.memberId = response.memberId
    this.generationId = response.generationId
    this.isLeader = response.leader === response.memberId
    return response
  }

  #join(): Promise<Joined> {
    return this.#request(joinGroupApi, 5, {
      groupId: this.#groupId,
      sessionTimeoutMs: 60_000,
      rebalanceTimeoutMs: 60_000,
      memberId: this.memberId,
      protocolType: 'consumer',
      protocols: [{ name: 'range', metadata: SUBSCRIPTION }]
    })
  }

  async #request<Req, Res>(api: ApiSchema<Req, Res>, version: number, body: Input<Req>): Promise<Res> {
    const frame = encodeRequestFrame({ api, version, correlationId: 1, clientId: 'bench', body })
    return decodeResponse(api, version, await this.#caller.call(frame)).body
  }
}

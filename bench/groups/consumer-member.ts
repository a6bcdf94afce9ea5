// A benchmark client that joins a group with the consumer protocol (KIP-848) on its own connection.
import {
  type ApiSchema,
  consumerGroupHeartbeatApi,
  decodeResponse,
  encodeRequestFrame,
  findCoordinatorApi,
  type Input,
  type Message,
  offsetCommitApi
} from '@streambus/protocol'
import { type Address, Caller } from '../wire-socket.ts'

type Assigned = Message<typeof consumerGroupHeartbeatApi.response>['assignment']

export class ConsumerBenchMember {
  readonly #caller: Caller
  readonly #groupId: string
  readonly #memberId: string
  epoch = 0
  /** The latest assignment from the coordinator, by topic id. */
  #ownedPartitions: NonNullable<Assigned>['topicPartitions'] = []
  #mustReportOwned = false

  private constructor(caller: Caller, groupId: string, memberId: string) {
    this.#caller = caller
    this.#groupId = groupId
    this.#memberId = memberId
  }

  static async connect(address: Address, groupId: string, memberId: string): Promise<ConsumerBenchMember> {
    const member = new ConsumerBenchMember(await Caller.connect(address), groupId, memberId)
    const found = await member.#request(findCoordinatorApi, 4, { keyType: 0, coordinatorKeys: [groupId] })
    if (found.coordinators[0]?.errorCode !== 0) throw new Error(`no coordinator: ${JSON.stringify(found)}`)
    return member
  }

  get partitionCount(): number {
    return this.#ownedPartitions.reduce((sum, { partitions }) => sum + partitions.length, 0)
  }

  join(topic: string): Promise<void> {
    return this.#sendHeartbeat({ rebalanceTimeoutMs: 60_000, subscribedTopicNames: [topic], topicPartitions: [] })
  }

  /** Applies a new assignment immediately. Returns true if no assignment remains to be acknowledged. */
  async heartbeat(): Promise<boolean> {
    const topicPartitions = this.#mustReportOwned ? this.#ownedPartitions : null
    this.#mustReportOwned = false
    await this.#sendHeartbeat({ topicPartitions })
    return !this.#mustReportOwned
  }

  leave(): Promise<void> {
    this.epoch = -1
    return this.#sendHeartbeat({})
  }

  async commit(offset: number): Promise<void> {
    const partitions = [{ partitionIndex: 0, committedOffset: offset, committedMetadata: '' }]
    const response = await this.#request(offsetCommitApi, 9, {
      groupId: this.#groupId,
      generationIdOrMemberEpoch: this.epoch,
      memberId: this.#memberId,
      topics: [{ name: 'bench', partitions }]
    })
    const errorCode = response.topics[0]?.partitions[0]?.errorCode
    if (errorCode !== 0) throw new Error(`commit failed: ${errorCode}`)
  }

  close(): Promise<void> {
    return this.#caller.close()
  }

  async #sendHeartbeat(fields: Partial<Input<Message<typeof consumerGroupHeartbeatApi.request>>>): Promise<void> {
    const { epoch: memberEpoch } = this
    const body = { groupId: this.#groupId, memberId: this.#memberId, memberEpoch, ...fields }
    const response = await this.#request(consumerGroupHeartbeatApi, 1, body)
    if (response.errorCode !== 0) throw new Error(`heartbeat failed: ${response.errorCode} ${response.errorMessage}`)
    this.epoch = response.memberEpoch
    if (response.assignment === null) return
    this.#ownedPartitions = response.assignment.topicPartitions
    this.#mustReportOwned = true
  }

  async #request<Req, Res>(api: ApiSchema<Req, Res>, version: number, body: Input<Req>): Promise<Res> {
    const frame = encodeRequestFrame({ api, version, correlationId: 1, clientId: 'bench', body })
    return decodeResponse(api, version, await this.#caller.call(frame)).body
  }
}

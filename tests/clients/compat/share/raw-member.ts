// A share group member that sends single requests, valid or not, and describes each response in one line.
import { randomBytes } from 'node:crypto'
import {
  type Input,
  type ShareAcknowledgeRequest,
  type ShareFetchRequest,
  type ShareFetchResponse,
  type ShareGroupHeartbeatRequest,
  type ShareGroupHeartbeatResponse,
  shareAcknowledgeApi,
  shareFetchApi,
  shareGroupHeartbeatApi
} from '@streambus/protocol'
import type { Connection } from '@streambus/wire-client'
import { eventually } from '../../../../tools/wait.ts'
import { errorName } from '../../../faults/safety/session.ts'
import { PATIENCE_MS, type ShareStage } from './stage.ts'

/** The first offset, the last offset, and the acknowledge types. */
export type Acknowledgement = readonly [first: number, last: number, ...types: number[]]

type FetchFields = Partial<Input<ShareFetchRequest>>

export class RawMember {
  /** Kafka's clients use a UUID in URL-safe Base64. */
  readonly memberId = `m${randomBytes(15).toString('base64url')}A`
  readonly #stage: ShareStage
  connection: Connection
  memberEpoch = 0
  /** The session epoch of the next request. It advances unless the response has a top-level error. */
  epoch = 0

  private constructor(stage: ShareStage, connection: Connection) {
    this.#stage = stage
    this.connection = connection
  }

  static async connect(stage: ShareStage): Promise<RawMember> {
    return new RawMember(stage, await stage.connect())
  }

  /** Resolves once the member has an assignment. */
  static async join(stage: ShareStage): Promise<RawMember> {
    const member = await RawMember.connect(stage)
    await eventually(async () => {
      const { errorCode, assignment } = await member.heartbeat()
      if (!assignment?.topicPartitions.length) throw new Error(`no assignment: ${errorName(errorCode)}`)
    }, PATIENCE_MS)
    return member
  }

  async heartbeat(fields: Partial<Input<ShareGroupHeartbeatRequest>> = {}): Promise<ShareGroupHeartbeatResponse> {
    const { memberId, memberEpoch } = this
    const { name } = this.#stage
    const request = { groupId: name, memberId, memberEpoch, subscribedTopicNames: [name], ...fields }
    const response = await this.#stage.toCoordinator(shareGroupHeartbeatApi, request)
    if (response.errorCode === 0) this.memberEpoch = response.memberEpoch
    return response
  }

  async fetch(acknowledgements: readonly Acknowledgement[] = [], fields: FetchFields = {}): Promise<string> {
    const response = await this.#fetch(acknowledgements, fields)
    if (response.errorCode !== 0) return errorName(response.errorCode)
    const problems = partitionsOf(response).flatMap(({ errorCode, acknowledgeErrorCode }) => [
      ...(errorCode === 0 ? [] : [`partition: ${errorName(errorCode)}`]),
      ...(acknowledgeErrorCode === 0 ? [] : [`acknowledgement: ${errorName(acknowledgeErrorCode)}`])
    ])
    return [...problems, describeAcquired(acquiredIn(response))].join(', ')
  }

  /** Fetches until it has acquired at least `count` offsets. */
  async acquire(count: number, fields: FetchFields = {}): Promise<string> {
    const acquired: Acquired[] = []
    await eventually(async () => {
      const response = await this.#fetch([], fields)
      acquired.push(...acquiredIn(response))
      if (acquired.length < count) throw new Error(`${errorName(response.errorCode)}: ${describeAcquired(acquired)}`)
    }, PATIENCE_MS / 3)
    return describeAcquired(acquired)
  }

  async acknowledge(
    acknowledgements: readonly Acknowledgement[],
    fields: Partial<Input<ShareAcknowledgeRequest>> = {}
  ): Promise<string> {
    const request = { ...this.#common(acknowledgements), ...fields }
    const { errorCode, responses } = await this.connection.send(shareAcknowledgeApi, request)
    if (errorCode !== 0) return errorName(errorCode)
    this.epoch = request.shareSessionEpoch + 1
    const failed = responses.flatMap(({ partitions }) => partitions).find(({ errorCode: code }) => code !== 0)
    return failed === undefined ? 'ok' : `partition: ${errorName(failed.errorCode)}`
  }

  async #fetch(acknowledgements: readonly Acknowledgement[], fields: FetchFields): Promise<ShareFetchResponse> {
    const limits = { maxWaitMs: 300, minBytes: 1, maxBytes: 1 << 20, maxRecords: 500, batchSize: 500 }
    const request = { ...this.#common(acknowledgements), ...limits, forgottenTopicsData: [], ...fields }
    const response = await this.connection.send(shareFetchApi, request)
    if (response.errorCode === 0) this.epoch = request.shareSessionEpoch + 1
    return response
  }

  #common(acknowledgements: readonly Acknowledgement[]) {
    const { name: groupId, topicId } = this.#stage
    const topics = topicsOf(topicId, 0, acknowledgements)
    return { groupId, memberId: this.memberId, shareSessionEpoch: this.epoch, topics }
  }
}

export function topicsOf(
  topicId: string,
  partitionIndex: number,
  acknowledgements: readonly Acknowledgement[] = []
): Input<ShareAcknowledgeRequest>['topics'] {
  const acknowledgementBatches = acknowledgements.map(([firstOffset, lastOffset, ...acknowledgeTypes]) => ({
    firstOffset,
    lastOffset,
    acknowledgeTypes
  }))
  return [{ topicId, partitions: [{ partitionIndex, acknowledgementBatches }] }]
}

interface Acquired {
  readonly offset: number
  readonly deliveryCount: number
}

function partitionsOf({ responses }: ShareFetchResponse): ShareFetchResponse['responses'][number]['partitions'] {
  return responses.flatMap(({ partitions }) => partitions)
}

function acquiredIn(response: ShareFetchResponse): Acquired[] {
  return partitionsOf(response)
    .flatMap(({ acquiredRecords }) => acquiredRecords)
    .flatMap(({ firstOffset, lastOffset, deliveryCount }) =>
      Array.from({ length: lastOffset - firstOffset + 1 }, (_, i) => ({ offset: firstOffset + i, deliveryCount }))
    )
}

/** Such as `0-4#1 7#2`: ranges of offsets with their delivery count, however the broker has divided them. */
export function describeAcquired(acquired: readonly Acquired[]): string {
  const ranges: { first: number; last: number; deliveryCount: number }[] = []
  const sorted = acquired.toSorted((a, b) => a.deliveryCount - b.deliveryCount || a.offset - b.offset)
  for (const { offset, deliveryCount } of sorted) {
    const range = ranges.at(-1)
    if (range?.last === offset - 1 && range.deliveryCount === deliveryCount) range.last = offset
    else ranges.push({ first: offset, last: offset, deliveryCount })
  }
  const texts = ranges.map(
    ({ first, last, deliveryCount }) => `${first}${last > first ? `-${last}` : ''}#${deliveryCount}`
  )
  return texts.join(' ') || 'nothing'
}

// Counts all requests, responses and connections between clients and a broker.
import {
  type AnyApi,
  type ConsumerGroupHeartbeatRequest,
  type ConsumerGroupHeartbeatResponse,
  type CreatePartitionsRequest,
  type CreatePartitionsResponse,
  type CreateTopicsRequest,
  type CreateTopicsResponse,
  type DeleteGroupsResponse,
  type DeleteTopicsResponse,
  type FetchResponse,
  type JoinGroupRequest,
  type JoinGroupResponse,
  type LeaveGroupRequest,
  type LeaveGroupResponse,
  type MetadataResponse,
  type OffsetCommitRequest,
  type OffsetCommitResponse,
  type OffsetDeleteRequest,
  type OffsetDeleteResponse,
  type ProduceRequest,
  type ProduceResponse
} from '@streambus/protocol'
import { Counts } from './counts.ts'
import { FetchTally } from './fetch-tally.ts'
import { GroupTally } from './group-tally.ts'
import { ProduceTally, type SentRecords } from './produce-tally.ts'
import { TopicTally } from './topic-tally.ts'
import { VerdictTally } from './verdict-tally.ts'

/** Why a request was rejected before it reached a handler. */
export type RejectionReason = 'malformed' | 'unknown_api' | 'unsupported_version'

/** Uses only the bytes on the wire, and none of the broker's state. */
export class WireTally {
  /** Connections that reached the broker, and how they ended: `client`, `policy`, or by their error. */
  connectionsOpened = 0
  readonly connectionsEnded = new Counts()
  bytesIn = 0
  bytesOut = 0
  framesIn = 0
  framesOut = 0
  /** Requests by API and version, without the rejected ones. */
  readonly requests = new Counts()
  /** The requests that have trailing bytes, by API. The broker ignores those bytes, as Kafka does. */
  readonly withTrailingBytes = new Counts()
  /** Sizes by API. Request sizes exclude the length prefix, and response sizes include it. */
  readonly requestBytes = new Counts()
  readonly responses = new Counts()
  readonly responseBytes = new Counts()
  readonly verdicts = new VerdictTally()
  readonly refused = new Counts()
  readonly topics = new TopicTally()
  readonly produced = new ProduceTally(this.topics)
  readonly fetched = new FetchTally()
  readonly groups = new GroupTally()
  /** Unexpected traffic, such as bytes that the proxy cannot decode. */
  readonly problems: string[] = []

  /** Counts a request. Returns the data that is needed to count its response. */
  request(api: AnyApi, version: number, body: unknown, bytes: number): unknown {
    this.requests.add(1, api.name, String(version))
    this.requestBytes.add(bytes, api.name)
    return api.name === 'Produce' ? this.produced.sent(body as ProduceRequest) : body
  }

  answer(api: AnyApi, request: unknown, response: unknown, bytes: number): void {
    this.responses.add(1, api.name)
    this.responseBytes.add(bytes, api.name)
    this.verdicts.answer(api.name, response)
    this.#countByApi(api.name, request, response)
  }

  #countByApi(api: string, request: unknown, response: unknown): void {
    const { produced, fetched, groups, topics } = this
    const notes: Readonly<Record<string, () => void>> = {
      Produce: () => produced.answer(request as SentRecords, response as ProduceResponse),
      Fetch: () => fetched.answer(response as FetchResponse, topics),
      Metadata: () => topics.metadata(response as MetadataResponse),
      CreateTopics: () => topics.created(request as CreateTopicsRequest, response as CreateTopicsResponse),
      CreatePartitions: () => topics.grown(request as CreatePartitionsRequest, response as CreatePartitionsResponse),
      DeleteTopics: () => {
        for (const topic of topics.removed(response as DeleteTopicsResponse)) groups.topicDeleted(topic)
      },
      JoinGroup: () => groups.joined(request as JoinGroupRequest, response as JoinGroupResponse),
      LeaveGroup: () => groups.left(request as LeaveGroupRequest, response as LeaveGroupResponse),
      ConsumerGroupHeartbeat: () =>
        groups.heartbeat(request as ConsumerGroupHeartbeatRequest, response as ConsumerGroupHeartbeatResponse),
      OffsetCommit: () => groups.committed(request as OffsetCommitRequest, response as OffsetCommitResponse, topics),
      OffsetDelete: () => groups.offsetsDeleted(request as OffsetDeleteRequest, response as OffsetDeleteResponse),
      DeleteGroups: () => groups.deleted(response as DeleteGroupsResponse)
    }
    notes[api]?.()
  }
}

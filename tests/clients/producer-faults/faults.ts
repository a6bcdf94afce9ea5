// The faults that the relay can inject at each API, and the error responses that they need.
import {
  type ApiSchema,
  addOffsetsToTxnApi,
  addPartitionsToTxnApi,
  type ErrorName,
  endTxnApi,
  findCoordinatorApi,
  type Input,
  initProducerIdApi,
  metadataApi,
  produceApi,
  txnOffsetCommitApi
} from '@streambus/protocol'

/**
 * `lost request`, `lost response`: the connection closes, with the requests that are pipelined behind this one.
 * `outage`: a lost response, after which Produce fails for longer than the client retries.
 * `late request`: the connection closes, and the request reaches the broker during the next transaction.
 * `rejected`: the error replaces the request. `failed`: the error replaces the response of an executed request.
 */
export type Fault =
  | { readonly kind: 'lost request' | 'lost response' | 'outage' | 'late request' }
  | { readonly kind: 'rejected' | 'failed'; readonly error: ErrorName }

/** A fault at a producer's `nth` request of an API, counted from 1. */
export interface Injection {
  readonly apiKey: number
  readonly nth: number
  readonly fault: Fault
}

/** From this version on, FindCoordinator has a list of keys. */
export const BATCHED_LOOKUP_SINCE = 4

export interface FaultyApi {
  readonly name: string
  readonly faults: readonly Fault[]
  errorResponse(request: never, errorCode: number, version: number): object
}

function faulty<Req, Res>(
  api: ApiSchema<Req, Res>,
  faults: readonly Fault[],
  errorResponse: (request: Req, errorCode: number, version: number) => Input<Res> & object
): [number, FaultyApi] {
  return [
    api.key,
    { name: api.name, faults: [{ kind: 'lost request' }, { kind: 'lost response' }, ...faults], errorResponse }
  ]
}

function errors(kind: 'rejected' | 'failed', ...names: readonly ErrorName[]): Fault[] {
  return names.map(error => ({ kind, error }))
}

const PRODUCE_FAULTS: readonly Fault[] = [
  { kind: 'outage' },
  { kind: 'late request' },
  ...errors('rejected', 'NOT_LEADER_OR_FOLLOWER', 'NOT_ENOUGH_REPLICAS', 'KAFKA_STORAGE_ERROR'),
  ...errors('rejected', 'UNKNOWN_TOPIC_OR_PARTITION'),
  ...errors('failed', 'NOT_LEADER_OR_FOLLOWER', 'NOT_ENOUGH_REPLICAS_AFTER_APPEND', 'REQUEST_TIMED_OUT')
]
const COORDINATOR_FAULTS: readonly Fault[] = [
  ...errors('rejected', 'COORDINATOR_LOAD_IN_PROGRESS', 'COORDINATOR_NOT_AVAILABLE', 'NOT_COORDINATOR'),
  ...errors('failed', 'COORDINATOR_NOT_AVAILABLE', 'NOT_COORDINATOR')
]
const TRANSACTION_FAULTS: readonly Fault[] = [...COORDINATOR_FAULTS, ...errors('rejected', 'CONCURRENT_TRANSACTIONS')]

/** By API key. */
export const FAULTY_APIS: ReadonlyMap<number, FaultyApi> = new Map([
  faulty(metadataApi, [], () => ({ brokers: [], topics: [] })),
  faulty(
    findCoordinatorApi,
    errors('rejected', 'COORDINATOR_NOT_AVAILABLE'),
    ({ coordinatorKeys }, errorCode, version) => {
      const none = { errorCode, nodeId: -1, host: '', port: -1, errorMessage: null }
      return version < BATCHED_LOOKUP_SINCE ? none : { coordinators: coordinatorKeys.map(key => ({ key, ...none })) }
    }
  ),
  faulty(initProducerIdApi, TRANSACTION_FAULTS, (_, errorCode) => ({
    throttleTimeMs: 0,
    errorCode,
    producerId: -1,
    producerEpoch: -1
  })),
  faulty(addPartitionsToTxnApi, TRANSACTION_FAULTS, ({ v3AndBelowTopics }, partitionErrorCode) => ({
    throttleTimeMs: 0,
    resultsByTopicV3AndBelow: v3AndBelowTopics.map(({ name, partitions }) => ({
      name,
      resultsByPartition: partitions.map(partitionIndex => ({ partitionIndex, partitionErrorCode }))
    }))
  })),
  faulty(produceApi, PRODUCE_FAULTS, ({ topicData }, errorCode) => ({
    responses: topicData.map(({ name, topicId, partitionData }) => ({
      name,
      topicId,
      partitionResponses: partitionData.map(({ index }) => ({ index, errorCode, baseOffset: -1 }))
    }))
  })),
  faulty(addOffsetsToTxnApi, TRANSACTION_FAULTS, (_, errorCode) => ({ throttleTimeMs: 0, errorCode })),
  faulty(txnOffsetCommitApi, COORDINATOR_FAULTS, ({ topics }, errorCode) => ({
    throttleTimeMs: 0,
    topics: topics.map(topic => ({
      ...topic,
      partitions: topic.partitions.map(({ partitionIndex }) => ({ partitionIndex, errorCode }))
    }))
  })),
  faulty(endTxnApi, TRANSACTION_FAULTS, (_, errorCode) => ({ throttleTimeMs: 0, errorCode }))
])

export function describeInjection({ apiKey, nth, fault }: Injection): string {
  return `${FAULTY_APIS.get(apiKey)?.name} ${nth}: ${fault.kind}${'error' in fault ? ` with ${fault.error}` : ''}`
}

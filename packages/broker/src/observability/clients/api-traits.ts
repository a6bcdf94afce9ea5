// What client accounting needs to know about each Kafka API.
import { type AnyApi, apiByKey } from '@streambus/protocol'
import { completionPhaseOf, type Phase } from '../request-phases.ts'

export interface ApiTraits {
  readonly name: string
  readonly completionPhase: Phase
  readonly isWrite: boolean
  /** A long poll, which a client may abandon without harm. */
  readonly isFetch: boolean
  /** The request is a query, so a "not found" error is a normal result and no failure. */
  readonly isQuery: boolean
  /** Any broker serves it, so a client may send it to a bootstrap address instead of an advertised one. */
  readonly isBootstrap: boolean
  /** Its response refers the client to a leader or a coordinator. */
  readonly isLookup: boolean
  readonly hasGroupId: boolean
  /** The request's field with a timeout that the broker limits. */
  readonly timeoutField: string | undefined
  /** Only the group's own consumers send it. */
  readonly isFromMember: boolean
}

const BOOTSTRAP =
  /^(ApiVersions|Sasl.*|Metadata|DescribeCluster|DescribeTopicPartitions|FindCoordinator|InitProducerId)$/

const TRAITS = new Map<number, ApiTraits>()

/** The pipeline reports only supported APIs. */
export function traitsOf(apiKey: number): ApiTraits {
  let traits = TRAITS.get(apiKey)
  if (traits === undefined) TRAITS.set(apiKey, (traits = describe(apiByKey(apiKey) as AnyApi)))
  return traits
}

function describe({ name, request }: AnyApi): ApiTraits {
  return {
    name,
    completionPhase: completionPhaseOf(name),
    isWrite: /^(Produce|AddJobs)$/.test(name),
    isFetch: /^(Share)?Fetch$/.test(name),
    isQuery: /Describe|Delete|Count|^List(?!Offsets)|^OffsetFetch/.test(name),
    isBootstrap: BOOTSTRAP.test(name),
    isLookup: /^(Metadata|FindCoordinator)$/.test(name),
    hasGroupId: request.fields.some(field => field.name === 'groupId'),
    timeoutField: request.fields.find(field => /^(session|transaction)TimeoutMs$/.test(field.name))?.name,
    isFromMember: /^(Heartbeat|SyncGroup|ConsumerGroupHeartbeat|OffsetCommit|ShareFetch)$/.test(name)
  }
}

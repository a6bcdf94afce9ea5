// Decides which error responses and closed connections are symptoms, and follows the failures of one client.

import { ownText } from '@streambus/base'
import {
  CLIENT_INTERVAL_MS,
  type ErrorMeaning,
  explainError,
  PAUSE_INTERVALS,
  REPEATS_MIN,
  type SymptomKind,
  TIMEOUT_INTERVALS
} from '@streambus/diagnosis'
import { Errors } from '@streambus/protocol'
import { isManagedTopic } from '../../metadata/topic-names.ts'
import type { ApiTraits } from './api-traits.ts'
import { NAME_LENGTH_MAX } from './names.ts'
import type { SymptomEvent } from './symptoms.ts'

const NOT_FOUND = /^(UNKNOWN_TOPIC_|GROUP_ID_NOT_FOUND)/
/** An error that healthy clients get too counts once its retries have failed for this long. */
const RETRY_MS = 3_000
/** A run of failures ends after this pause. For an error that clients retry, PAUSE_INTERVALS apply instead. */
const PERIOD_MS_MAX = 120_000
/** A request with this period or a longer one leaves too many gaps in the counts, so its run is reported instead. */
const RARE_PERIOD_MS = 10_000
/** A rare request no longer counts as failing after this many of its periods: 90 s if it is sent every minute. */
const OVERDUE_PERIODS = 1.5
const RUNS_MAX = 8

export interface PartitionResult {
  readonly index?: number
  readonly partitionIndex?: number
  readonly errorCode?: number
  readonly errorMessage?: string | null
  readonly leaderId?: number
  readonly records?: { readonly length: number } | null
}

/** A topic in a response. The APIs name its fields differently. */
export interface TopicResult {
  readonly name?: string | null
  readonly topic?: string
  readonly topicId?: string
  readonly errorCode?: number
  readonly errorMessage?: string | null
  readonly partitions?: readonly PartitionResult[]
  readonly partitionResponses?: readonly PartitionResult[]
}

export interface TopicResults {
  readonly errorMessage?: string | null
  readonly responses?: readonly TopicResult[]
  readonly topics?: readonly TopicResult[]
}

/** What a request failed for. `topic` is null if it failed as a whole, and `partition` if a whole topic did. */
export interface Target {
  readonly api: ApiTraits
  readonly groupId: string | null
  readonly topic: TopicResult | null
  readonly partition: number | null
}

export function meaningOfError(api: ApiTraits, error: string): Pick<ErrorMeaning, 'kind' | 'needsRetry'> {
  const meaning = explainError(error)
  // Tools request the settings of each broker to find out which one they have reached, so this error is expected.
  const isOtherBroker = api.name === 'DescribeConfigs' && error === 'INVALID_REQUEST'
  if (isOtherBroker || (api.isQuery && NOT_FOUND.test(error))) return { ...meaning, kind: 'answer' }
  return meaning.kind === 'records-rejected' && !api.isWrite ? { ...meaning, kind: 'requests-rejected' } : meaning
}

/**
 * The first topic and partition of the response that have this error. Null if the only error is that a managed topic
 * does not exist yet: mirrors and tools poll for these topics, and the broker creates them on first use.
 */
export function locateError(
  response: TopicResults,
  code: number
): (Pick<Target, 'topic' | 'partition'> & { readonly message: string }) | null {
  let isExpected = false
  for (const topic of response.responses ?? response.topics ?? []) {
    const failed = partitionsOf(topic).find(({ errorCode }) => errorCode === code)
    if (failed === undefined && topic.errorCode !== code) continue
    const name = nameOf(topic)
    isExpected = code === Errors.UNKNOWN_TOPIC_OR_PARTITION.code && isManagedTopic(name ?? '')
    if (isExpected) continue
    // The run keeps this object, so copy only the topic's id and shortened name, and not its records.
    return {
      topic: { name: name && ownText(name), topicId: topic.topicId ?? '' },
      partition: failed ? indexOf(failed) : null,
      message: (failed ?? topic).errorMessage ?? ''
    }
  }
  return isExpected ? null : { topic: null, partition: null, message: response.errorMessage ?? '' }
}

function partitionsOf(topic: TopicResult): readonly PartitionResult[] {
  return topic.partitionResponses ?? topic.partitions ?? []
}

function indexOf({ index, partitionIndex }: PartitionResult): number | null {
  return index ?? partitionIndex ?? null
}

function nameOf({ name, topic }: TopicResult): string | null {
  return (topic || name)?.slice(0, NAME_LENGTH_MAX) || null
}

function isSameTopic(a: TopicResult | null, b: TopicResult | null): boolean {
  if (a === null || b === null) return a === b
  return nameOf(a) === nameOf(b) && (nameOf(a) !== null || a.topicId === b.topicId)
}

function hasSucceeded({ topic, partition }: Target, response: TopicResults, errorCode: number): boolean {
  if (topic === null) return errorCode === 0
  const result = (response.responses ?? response.topics)?.find(each => isSameTopic(each, topic))
  if (result === undefined || result.errorCode) return false
  return partition === null || partitionsOf(result).some(each => indexOf(each) === partition && !each.errorCode)
}

/** A run: the failures of one target without a success in between. */
interface Run {
  readonly target: Target
  readonly firstMs: number
  event: SymptomEvent
  needsRetry: boolean
  lastMs: number
  failures: number
}

/** The runs of one client on this broker. They outlast its connections, because clients reconnect after errors. */
export class FailureRuns {
  #runs: readonly Run[] = []

  get isEmpty(): boolean {
    return this.#runs.length === 0
  }

  /** Records a failure, and returns whether it counts as a symptom. */
  failed(target: Target, failure: Pick<Run, 'event' | 'needsRetry'>, nowMs: number): boolean {
    const { api, groupId, topic, partition } = target
    let run = this.#runs.find(
      ({ target: other }) =>
        other.api === api &&
        other.groupId === groupId &&
        other.partition === partition &&
        isSameTopic(other.topic, topic)
    )
    if (run === undefined) {
      run = { ...failure, target, firstMs: nowMs, lastMs: nowMs, failures: 0 }
      if (this.#runs.length < RUNS_MAX) this.#runs = [...this.#runs, run]
    }
    Object.assign(run, failure, { lastMs: nowMs, failures: run.failures + 1 })
    return !failure.needsRetry || nowMs - run.firstMs >= RETRY_MS
  }

  /** Ends the runs whose target has succeeded in this response. */
  responded(api: ApiTraits, groupId: string | null, response: TopicResults, errorCode: number): void {
    const isOver = ({ target }: Run): boolean =>
      target.api === api && target.groupId === groupId && hasSucceeded(target, response, errorCode)
    if (this.#runs.some(isOver)) this.#runs = this.#runs.filter(run => !isOver(run))
  }

  /** Forgets the runs that have paused, and returns an event for each rare request that keeps failing. */
  endInterval(nowMs: number): SymptomEvent[] {
    const pauseMsMax = ({ needsRetry }: Run): number =>
      needsRetry ? PAUSE_INTERVALS * CLIENT_INTERVAL_MS : PERIOD_MS_MAX
    this.#runs = this.#runs.filter(run => nowMs - run.lastMs <= pauseMsMax(run))
    return this.#runs.flatMap(({ event, firstMs, lastMs, failures }) => {
      const periodMs = (lastMs - firstMs) / (failures - 1)
      const hasLasted = failures >= REPEATS_MIN && lastMs - firstMs >= TIMEOUT_INTERVALS * CLIENT_INTERVAL_MS
      const isRare = hasLasted && periodMs >= RARE_PERIOD_MS
      if (!isRare || nowMs - lastMs > OVERDUE_PERIODS * periodMs) return []
      return { ...event, run: { failures, seconds: Math.round((nowMs - firstMs) / 1000) } }
    })
  }
}

/** `reason` and `detail` are those of ConnectionEnd. `isKafkaClient` means that the client has sent a valid request. */
export function symptomOfClose(reason: string, detail: string, isKafkaClient: boolean): SymptomKind | null {
  if (reason === 'tls') {
    // TCP and TLS health checks disconnect without a request.
    if (detail.includes('the client disconnected')) return null
    return detail.includes('certificate') ? 'authentication-failing' : 'wrong-protocol'
  }
  if (reason === 'frame-size') return isKafkaClient ? 'records-rejected' : 'wrong-protocol'
  if (reason === 'timeout' || reason === 'memory' || reason === 'write')
    return isKafkaClient ? 'requests-failing' : null
  const lacksSasl = reason === 'policy' && detail.includes('security.protocol')
  return lacksSasl || reason === 'malformed' || reason === 'unsupported' ? 'wrong-protocol' : null
}

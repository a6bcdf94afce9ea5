// Interface through which partitions report appends, fetches and errors to the metrics.
import type { CodecName } from '@streambus/protocol/records'

/** Receives the events of one topic's partitions, once per batch or once per partition of a request. */
export interface TopicReporter {
  /** A produced batch was appended, with its original size and codec. Not called for duplicates. */
  produced(records: number, bytes: number, codec: CodecName): void
  /** A duplicate batch was acknowledged without being written again. */
  duplicated(): void
  /** A batch was recompressed with its topic's codec. */
  recompressed(): void
  /** A batch was rejected with this Kafka error. */
  rejected(error: string, bytes: number): void
  /** Batches were sent to a consumer. `ageMs`: the age of the first batch's maximum timestamp, or −1 without one. */
  consumed(records: number, bytes: number, ageMs: number): void
  /** The time from the leader's append until the high watermark passed the batch. */
  committed(latencyMs: number): void
  /** A Produce response includes a partition of this topic; `errorCode` 0 means success. */
  produceResponded(errorCode: number): void
  /** A Fetch response includes a partition of this topic, with or without records. */
  fetchResponded(errorCode: number): void
  /** The topic was deleted. Later reports must not count for a new topic with the same name. */
  gone(): void
}

/** Receives the events of Produce and Fetch requests for the metrics. */
export interface PartitionReporter {
  /** Creates the reporter of a topic. Called once for each topic. */
  forTopic(name: string): TopicReporter
  /** A Produce request has completed, even if it has no response (acks=0). */
  produceHandled(acks: number): void
  /** A consumer's Fetch request has completed; `isEmpty`: without records. */
  fetchHandled(isEmpty: boolean, isInSession?: boolean): void
}

const SILENT_TOPIC_REPORTER: TopicReporter = {
  produced() {},
  duplicated() {},
  recompressed() {},
  rejected() {},
  consumed() {},
  committed() {},
  produceResponded() {},
  fetchResponded() {},
  gone() {}
}

export const SILENT_PARTITION_REPORTER: PartitionReporter = {
  forTopic: () => SILENT_TOPIC_REPORTER,
  produceHandled() {},
  fetchHandled() {}
}

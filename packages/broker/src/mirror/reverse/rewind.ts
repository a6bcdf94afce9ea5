// Plans the rewind of a topic.
import type { MetadataRecord, TopicImage } from '../../metadata/records.ts'

/** The records that start a new leader epoch in every partition, in which its log ends at most at `endOffsets`. */
export function rewindRecords(_topic: TopicImage, _endOffsets: readonly number[]): MetadataRecord[] {
  throw new Error('NOT BUILT')
}

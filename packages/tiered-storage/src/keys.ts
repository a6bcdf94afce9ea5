// The object keys below a cluster's prefix. Only `cluster.json` and `probeStore`'s test objects are ever rewritten.

export const OWNER_KEY = 'cluster.json'
export const SEGMENTS_PREFIX = 'segments/'
export const PACKS_PREFIX = 'packs/'
export const CUTS_PREFIX = 'cuts/'
export const PROBES_PREFIX = 'probes/'

export interface PartitionId {
  readonly topicId: string
  readonly index: number
}

/** What a remote segment's key consists of, besides its partition. */
export interface SegmentName {
  readonly baseOffset: number
  /** The remote log's change counter when the upload began. It increases whenever that log's end offset changes. */
  readonly sequence: number
  /** A random 31-bit number that keeps the uploads of different leaders from using the same key. */
  readonly nonce: number
}

const SEGMENT_KEY = /^segments\/([0-9a-f]{32})\/(\d+)\/(\d{20})-(\d+)-([0-9a-f]{8})$/

/** A remote segment's object key. The topic id is in hex, because a file system may ignore case. */
export function segmentKey({ topicId, index }: PartitionId, { baseOffset, sequence, nonce }: SegmentName): string {
  const topic = Buffer.from(topicId, 'base64url').toString('hex')
  const name = `${String(baseOffset).padStart(20, '0')}-${sequence}-${nonce.toString(16).padStart(8, '0')}`
  return `${SEGMENTS_PREFIX}${topic}/${index}/${name}`
}

/** Parses a remote segment's object key. Returns null for any other key. */
export function parseSegmentKey(key: string): (PartitionId & SegmentName) | null {
  const match = SEGMENT_KEY.exec(key)
  if (match === null) return null
  const [, topic = '', index, baseOffset, sequence, nonce = ''] = match
  return {
    topicId: Buffer.from(topic, 'hex').toString('base64url'),
    index: Number(index),
    baseOffset: Number(baseOffset),
    sequence: Number(sequence),
    nonce: Number.parseInt(nonce, 16)
  }
}

// The text form of a reader's position, which is all the state that a reader has.
import type { Place, Topic } from '../host.ts'

/** The offset of a place at the log start, until the leader has reported that. */
export const EARLIEST = -2

/**
 * TOPIC_ID.SCOPE, and for each partition .OFFSET-EPOCH in base 36, or `._` for EARLIEST. The scope is `all` or one
 * partition's number.
 */
const POSITION = /^([\w-]+)\.(all|\d{1,10})((?:\._|\.[\da-z]{1,10}-[\da-z]{1,6})+)$/

export interface Position {
  readonly topicId: string
  /** Null for the whole topic. */
  readonly partition: number | null
  readonly places: readonly Place[]
}

export function formatPosition({ topicId, partition, places }: Position): string {
  let text = `${topicId}.${partition ?? 'all'}`
  for (const { offset, leaderEpoch } of places)
    text += offset === EARLIEST ? '._' : `.${offset.toString(36)}-${(leaderEpoch + 1).toString(36)}`
  return text
}

export function parsePosition(text: string): Position | null {
  const [, topicId, scope, placesText = ''] = POSITION.exec(text) ?? []
  if (topicId === undefined) return null
  const partition = scope === 'all' ? null : Number(scope)
  const places = placesText
    .slice(1)
    .split('.')
    .map((place, index) => {
      const [offset = 0, epoch = 0] =
        place === '_' ? [EARLIEST] : place.split('-').map(digits => Number.parseInt(digits, 36))
      return { partition: partition ?? index, offset, leaderEpoch: epoch - 1 }
    })
  return partition !== null && places.length > 1 ? null : { topicId, partition, places }
}

export function belongsTo({ topicId, places }: Position, topic: Topic): boolean {
  return topicId === topic.id && places.length <= topic.partitionCount
}

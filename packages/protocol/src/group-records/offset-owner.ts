// Decides to which topic a committed offset belongs, when a deleted topic and a new topic have the same name.
import { ZERO_UUID } from '../primitives/uuid.ts'

/** No topic name contains a colon. */
const HIDDEN_PREFIX = 'deleted:'

/** The name under which the offsets of a deleted topic are stored until it is undeleted or purged. */
export function hiddenNameOf(topicId: string): string {
  return HIDDEN_PREFIX + topicId
}

export function isHiddenName(name: string): boolean {
  return name.startsWith(HIDDEN_PREFIX)
}

/**
 * The id of the topic that owns an offset record; undefined if it belongs to the topic that has the name now.
 * `offsetOwners` is from the cluster metadata, and has by name the owner of the records without a topic id.
 */
export function ownerOfOffset(
  name: string,
  storedId: string | undefined,
  offsetOwners?: ReadonlyMap<string, string>
): string | undefined {
  if (isHiddenName(name)) return name.slice(HIDDEN_PREFIX.length)
  return storedId === undefined || storedId === ZERO_UUID ? offsetOwners?.get(name) : storedId
}

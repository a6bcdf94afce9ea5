// Checks whether a topic name is valid and whether it collides with another.
import { OFFSETS_TOPIC, PROBE_TOPIC, TRANSACTIONS_TOPIC } from '@streambus/protocol'
import { SCHEMAS_TOPIC } from '@streambus/schema-registry/log'

export { OFFSETS_TOPIC, PROBE_TOPIC, TRANSACTIONS_TOPIC }

const NAME_PATTERN = /^[a-zA-Z0-9._-]+$/
const NAME_LENGTH_MAX = 249
/** A topic with this name would share the directory of the metadata log. */
const METADATA_TOPIC = '__cluster_metadata'
/** The directories of a topic with this name would collide with the journal files. */
const JOURNAL_TOPIC = '.journal'

/** Topics in which the broker stores its own state. */
export const INTERNAL_TOPICS: ReadonlySet<string> = new Set([OFFSETS_TOPIC, TRANSACTIONS_TOPIC, PROBE_TOPIC])

/** The internal topics and the schema registry's, all of which the broker creates on their first use. */
export function isManagedTopic(name: string): boolean {
  return INTERNAL_TOPICS.has(name) || name === SCHEMAS_TOPIC
}

/** Why a topic cannot have this name; null when it can. */
export function nameProblem(name: string): string | null {
  if (name === '') return 'a topic name must not be empty'
  if (name === '.' || name === '..') return `a topic must not be named "${name}"`
  if (name === METADATA_TOPIC) return `${METADATA_TOPIC} is an internal topic of the broker`
  if (name === JOURNAL_TOPIC) return `${JOURNAL_TOPIC} is reserved for files of the broker`
  if (name.length > NAME_LENGTH_MAX)
    return `a topic name has at most ${NAME_LENGTH_MAX} characters; this one has ${name.length}`
  return NAME_PATTERN.test(name) ? null : 'a topic name consists of letters, digits, ".", "_" and "-"'
}

/** Names that differ only in "." and "_" collide in metric names, as in Kafka. */
export function collisionKey(name: string): string {
  return name.replaceAll('.', '_')
}

/** The broker creates these topics when it first needs them, so no other topic may take their place. */
const RESERVED_NAMES = [...INTERNAL_TOPICS]

/** Finds collisions of new topic names with reserved ones, and on a case-insensitive file system with all others. */
export class NameCollisions {
  /** Topic names by their lower-case form; null on a case-sensitive file system. */
  readonly #byLowercaseName: Map<string, string> | null

  /** `topics` is read only if `ignoresCase`. */
  constructor(topics: Iterable<{ readonly name: string }>, ignoresCase: boolean) {
    const names = ignoresCase ? [...RESERVED_NAMES, METADATA_TOPIC, JOURNAL_TOPIC, ...Array.from(topics, nameOf)] : null
    this.#byLowercaseName = names === null ? null : new Map(names.map(name => [name.toLowerCase(), name]))
  }

  /** Why a new topic cannot have this name; null when it can. */
  problemOf(name: string): string | null {
    const reservedName = RESERVED_NAMES.find(each => each !== name && each === collisionKey(name))
    if (reservedName !== undefined)
      return `${name} collides with ${reservedName}: "." and "_" are the same in metric names`
    const existingName = this.#byLowercaseName?.get(name.toLowerCase()) ?? name
    return existingName === name
      ? null
      : `${name} collides with ${existingName}: the file system of log.dirs ignores case`
  }

  add(name: string): void {
    this.#byLowercaseName?.set(name.toLowerCase(), name)
  }
}

function nameOf({ name }: { readonly name: string }): string {
  return name
}

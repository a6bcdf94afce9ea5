// Validates the name of a group's dead-letter topic when it is set.
import { groupValue } from '../config/group.ts'
import type { ConfigValues } from '../config/schema.ts'
import { acceptsDeadLetters } from '../config/topic.ts'
import type { MetadataImage } from '../metadata/image.ts'
import { nameProblem } from '../metadata/topic-names.ts'

const NAME = 'errors.deadletterqueue.topic.name'
const PREFIX = 'errors.deadletterqueue.topic.name.prefix'

/**
 * Checks only a name in `changes`, so that a later change of the topic or the prefix does not block a group's other
 * settings. The topic need not exist yet.
 */
export function deadLetterSettingProblem(
  changes: ReadonlyMap<string, string>,
  broker: ConfigValues,
  image: Pick<MetadataImage, 'topicByName'>
): string | null {
  const name = groupValue(NAME, changes, broker)
  const problem = name === '' ? null : (nameProblem(name) ?? topicProblem(name, broker[PREFIX], image))
  return problem === null ? null : `${NAME} is "${name}": ${problem}`
}

function topicProblem(name: string, prefix: string, image: Pick<MetadataImage, 'topicByName'>): string | null {
  if (name.startsWith('__')) return 'names that begin with "__" are reserved for internal topics'
  if (!name.startsWith(prefix)) return `must begin with "${prefix}" (${PREFIX})`
  const topic = image.topicByName(name)
  if (topic === undefined || acceptsDeadLetters(topic.configs)) return null
  return 'that topic does not accept dead letters; set errors.deadletterqueue.group.enable=true on it first'
}

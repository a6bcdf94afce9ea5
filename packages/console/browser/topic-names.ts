// Topic naming conventions. Pure.
const FAILED = /[._-](dlq|dlt|dead[._-]?letters?|retry|errors?|failed)$/i

/** The source topic of a dead letter topic, by its suffix; any other topic maps to itself. */
export function homeTopicOf(topic: string): string {
  return topic.replace(FAILED, '')
}

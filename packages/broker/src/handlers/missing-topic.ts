// Chooses the error code for a topic that does not exist, depending on whether its name is valid.
import { Errors } from '@streambus/protocol'
import { nameProblem } from '../metadata/topic-names.ts'

/** Java clients retry UNKNOWN_TOPIC_OR_PARTITION forever, but report INVALID_TOPIC_EXCEPTION to the application. */
export function missingTopicError(name: string): number {
  return (nameProblem(name) === null ? Errors.UNKNOWN_TOPIC_OR_PARTITION : Errors.INVALID_TOPIC_EXCEPTION).code
}

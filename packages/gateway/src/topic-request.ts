// A request for a topic, after the checks that all such routes share.
import type { Call, CallRequest, Identity, Topic } from './host.ts'
import { HttpError, quoted } from './http-error.ts'
import type { Responder } from './responder.ts'
import type { Query } from './routes.ts'

export interface TopicRequest {
  readonly responder: Responder
  readonly query: Query
  readonly identity: Identity
  readonly call: Call
  readonly topic: Topic
  /** The partition in the path, which exists. */
  readonly partition: number | null
}

export function forbidden(operation: CallRequest['operation'], topic: string): HttpError {
  return new HttpError('forbidden', `the ACLs do not allow ${operation} on topic ${quoted(topic)}`)
}

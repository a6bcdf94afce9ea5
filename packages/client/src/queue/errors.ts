// The errors of `streambus/queue`.

/** Throw it from a handler to fail the job without another attempt. The job goes to the dead-letter topic, if any. */
export class RejectError extends Error {
  override readonly name = 'RejectError'
}

/** A failure of the connection, the broker or the queue's setup. The message includes a remedy where there is one. */
export class QueueError extends Error {
  override readonly name = 'QueueError'
  /** Kafka's error name, such as TOPIC_AUTHORIZATION_FAILED, or one of the codes in docs/QUEUES.md. */
  readonly code: string

  constructor(code: string, message: string, options?: { readonly cause?: unknown }) {
    super(message, options)
    this.code = code
  }
}

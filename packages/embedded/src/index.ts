/** `streambus`: a durable broker that the application starts, and everything of `streambus/queue`. */
export type * from '@streambus/client/queue'
export { LockLostError, Queue, QueueError, RejectError, RetryError } from '@streambus/client/queue'
export { startBroker } from './start-broker.ts'
export type { BrokerOptions, EmbeddedBroker, EmbeddedCredentials } from './types.ts'

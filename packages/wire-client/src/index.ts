export { sleep } from '@streambus/base/wait'
export { type Address, DEFAULT_PORT, formatAddress, parseBootstrap } from './address.ts'
export {
  ClusterClient,
  type ClusterClientOptions,
  type Leader,
  type PartitionMetadata,
  type TopicMetadata
} from './cluster-client.ts'
export {
  Connection,
  type ConnectionOptions,
  type ResponseSource,
  type SendOptions,
  tlsOptionsOf
} from './connection.ts'
export { ConnectionPool, type OpenConnection } from './connection-pool.ts'
export type { AnswerSource } from './deprecated.ts'
export { BrokerError, isRetriable, tlsError, WireError, type WireFailure } from './errors.ts'
export { IoTimeout } from './io-timeout.ts'
export { highestCommonVersion, type PeerVersions } from './negotiation.ts'
export { DEFAULT_RETRY, pauseMs, type RetryPolicy, retry } from './retry.ts'
export { type ScramName, saltedPassword } from './scram.ts'
export type { ClientLogin, ClientSecurity, ClientTls } from './security.ts'

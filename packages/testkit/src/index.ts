/**
 * `streambus/testkit`: brokers for tests. Exports marked as internal are for StreamBus's own tests: they ship without
 * types and may change in any version.
 */
/** @internal */

/** @internal */
export { freePort } from '@streambus/base/free-port'
export type { ClientSettings } from '@streambus/client/client-settings'
export { type BegunTransaction, beginTransaction, type TransactionOptions } from './begin-transaction.ts'
export { type ChaosOptions, type ChaosResult, chaos } from './chaos/chaos.ts'
export { ChaosError } from './chaos/report.ts'
export type { ChaosRun, ChaosTarget } from './chaos/run.ts'
export type { ChaosFault } from './chaos/schedule.ts'
export type { ClusterBroker } from './cluster-broker.ts'
export type { TopicOptions, TopicSchema, Topics } from './create-topics.ts'
/** @internal */
export { createTopics } from './create-topics.ts'
export type {
  CommittedOffsets,
  HeaderValue,
  ProducedRecord,
  Producible,
  RecordsOptions,
  RecordToProduce,
  TopicRecord,
  WaitForLagOptions,
  WaitForRecordsOptions
} from './direct/types.ts'
export type { ApiName } from './faults/api-names.ts'
export type {
  ErrorName,
  FaultHandle,
  FaultScope,
  Faults,
  LoggedRequest,
  RequestFaultHandle,
  RequestFaultKind,
  RequestFilter,
  RequestLog
} from './faults/types.ts'
/** @internal */
export { type History, type HistoryFaults, historyFaults, NO_FAULTS } from './history.ts'
/** @internal */
export { ManualClock } from './manual-clock.ts'
/** @internal */
export {
  type CrashOptions,
  type Fault,
  type FaultyOperation,
  MemoryDisk,
  type MemoryDiskOptions
} from './memory-disk.ts'
/** @internal */
export { SeededPrng } from './seeded-prng.ts'
/** @internal */
export { environmentOf } from './setting-values.ts'
export type { Credentials } from './setup/credentials.ts'
export type { Logger } from './setup/logger.ts'
export type { SetupOptions } from './setup/options.ts'
export type { TestSetup } from './setup/test-setup.ts'
/** @internal */
export { SECTOR_BYTES } from './sim-disk/inode.ts'
/** @internal */
export { crashImage, TraceReplay } from './sim-disk/replay.ts'
/** @internal */
export {
  type CrashChoice,
  crashChoices,
  EVERYTHING_SURVIVES,
  isJournalled,
  NOTHING_SURVIVES,
  parseChoice,
  printChoice,
  survivors
} from './sim-disk/survival.ts'
/** @internal */
export { type DiskOperation, DiskTrace, type SyncOutcome } from './sim-disk/trace.ts'
/** @internal */
export { DiskTree, type PendingChange } from './sim-disk/tree.ts'
export { SpawnedBroker, type SpawnOptions } from './spawn-broker.ts'
export { type StartOptions, startBroker, type TestBroker } from './start-broker.ts'
export { type ClusterOptions, startCluster, type TestCluster } from './start-cluster.ts'
/** @internal */
export { type TempDir, tempDir } from './temp-dir.ts'

// The interface through which the controller reports its commands.

/** The command types, as labelled in metrics. */
export type ControllerEvent =
  | 'register'
  | 'assign_directories'
  | 'create_topics'
  | 'delete_topic'
  | 'create_partitions'
  | 'alter_configs'
  | 'allocate_producer_ids'
  | 'alter_acls'
  | 'change_broker'
  | 'alter_in_sync'
  | 'elect_leaders'
  | 'reassign'
  | 'alter_scram_users'
  | 'alter_quotas'
  | 'raise_version'
  | 'recover_leaders'
  | 'change_remote_logs'
  | 'change_remote_store'
  | 'change_mirror'

/** After an `unclean` election the leader may lack records. The last three types replace a live leader. */
export type ElectionType = 'clean' | 'unclean' | 'preferred' | 'controlled_shutdown' | 'full_disk'

export interface ControllerReporter {
  /** A command has entered the queue. */
  queued(): void
  /** The command has left the queue after `queuedMs`. */
  began(event: ControllerEvent, queuedMs: number): void
  /** The command has succeeded or failed, `durationMs` after it began. */
  ended(event: ControllerEvent, durationMs: number): void
  /** The command's records, if any, were committed `durationMs` after they were proposed. */
  committed(durationMs: number): void
  /** The metadata listeners have applied the records. */
  applied(durationMs: number): void
  /** The records were not committed. `isDeposed` is true if this broker is no longer the active controller. */
  failed(isDeposed: boolean): void
  /** A partition has a new leader. `leaderlessMs` is its time without a leader, or null if none or unknown. */
  elected(type: ElectionType, leaderlessMs: number | null): void
}

export const SILENT_CONTROLLER_REPORTER: ControllerReporter = {
  queued() {},
  began() {},
  ended() {},
  committed() {},
  applied() {},
  failed() {},
  elected() {}
}

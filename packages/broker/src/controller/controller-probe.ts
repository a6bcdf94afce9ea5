// The interface through which the controller reports its commands.

/** Commands of the controller, as they are counted. */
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

/** How a partition got its leader: unclean: one that may lack records; the last three: from one that was there. */
export type ElectionType = 'clean' | 'unclean' | 'preferred' | 'controlled_shutdown' | 'full_disk'

/** What the controller reports of its commands. */
export interface ControllerProbe {
  /** A command waits for those before it. */
  queued(): void
  /** It has begun, after so long. */
  began(event: ControllerEvent, queuedMs: number): void
  /** It is answered, well or not, so long after it began. */
  ended(event: ControllerEvent, durationMs: number): void
  /** Its records, if it changed something, were committed, so long after they were decided. */
  committed(durationMs: number): void
  /** They were applied, and whoever follows the metadata was told. */
  applied(durationMs: number): void
  /** They were not committed. `isDeposed`: another broker leads by now, and is asked instead. */
  failed(isDeposed: boolean): void
  /** A partition has another leader. `leaderlessMs`: how long it had none; null: it had one, or that is not known. */
  elected(type: ElectionType, leaderlessMs: number | null): void
}

export const SILENT_CONTROLLER_PROBE: ControllerProbe = {
  queued() {},
  began() {},
  ended() {},
  committed() {},
  applied() {},
  failed() {},
  elected() {}
}

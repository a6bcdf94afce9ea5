// Types for the settings that the group coordinator uses.
/** Settings of the group coordinator, as they are in force at the moment of the call. */
export interface GroupSettings {
  /** `group.min.session.timeout.ms`, `group.max.session.timeout.ms`: what classic members may ask for. */
  readonly sessionTimeoutMinMs: number
  readonly sessionTimeoutMaxMs: number
  /** `group.initial.rebalance.delay.ms`. */
  readonly initialRebalanceDelayMs: number
  /** `group.max.size`. */
  readonly membersMax: number
  /** `offset.metadata.max.bytes`. */
  readonly metadataBytesMax: number
  /** `offsets.retention.minutes`, in milliseconds. */
  readonly offsetsRetentionMs: number
  /** `offsets.retention.check.interval.ms`. */
  readonly expiryCheckMs: number
  /** Settings for consumer protocol groups. */
  readonly consumer: ConsumerSettings
}

/** What a group of the consumer protocol may have of its own, else as the broker has it. */
export interface GroupTiming {
  /** `consumer.session.timeout.ms`. */
  readonly sessionTimeoutMs: number
  /** `consumer.heartbeat.interval.ms`: members are told. */
  readonly heartbeatIntervalMs: number
  /** `consumer.assignment.interval.ms`: from one target to the next, at least. */
  readonly assignmentIntervalMs: number
}

export interface ConsumerSettings {
  /** `group.consumer.max.size`. */
  readonly membersMax: number
  /** `group.consumer.assignors`: the first is the default. Not empty. */
  readonly assignors: readonly string[]
  /** `group.consumer.migration.policy`. */
  readonly migrationPolicy: 'bidirectional' | 'upgrade' | 'downgrade' | 'disabled'
}

/** The settings of one share group's membership. */
export interface ShareSettings {
  /** `share.session.timeout.ms`. */
  readonly sessionTimeoutMs: number
  /** `share.heartbeat.interval.ms`. */
  readonly heartbeatIntervalMs: number
  /** `group.share.max.size`. */
  readonly membersMax: number
}

// Types for the settings that the group coordinator uses.
/** A snapshot of the group coordinator's settings. */
export interface GroupSettings {
  /** `group.min.session.timeout.ms` and `group.max.session.timeout.ms`, which apply to classic members. */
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

/** The group-level configs of a consumer protocol group, which default to the broker's. */
export interface GroupTiming {
  /** `consumer.session.timeout.ms`. */
  readonly sessionTimeoutMs: number
  /** `consumer.heartbeat.interval.ms`, which is sent to the members. */
  readonly heartbeatIntervalMs: number
  /** `consumer.assignment.interval.ms`: the minimum time between two target assignments. */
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
  /** `share.assignor`, or `all` in a cluster whose `metadata.version` is too low for that setting. */
  readonly assignor: 'simple' | 'all'
  /** `share.assignment.interval.ms`. */
  readonly assignmentIntervalMs: number
  /** Whether `share.auto.offset.reset` is `latest`. */
  readonly startsAtLogEnd: boolean
  /** `group.share.max.size`. */
  readonly membersMax: number
}

// The files whose conditions decide safety and liveness. All their conditions are mutated, except those listed here.

/** Code is excluded for what it decides, never because its mutants survive. */
export const REASONS = {
  reporting: 'it only feeds metrics or log lines',
  balancing: 'it only chooses among equally safe replicas, to balance load',
  narrowing: 'it only narrows a type: the value is always present',
  efficiency: 'it only saves work: it batches requests, or skips a step that would change nothing',
  tiering: 'it only applies to tiered storage, which remote-sim tests',
  unrelated: 'it serves clients, retention or administration, and decides nothing about replication'
} as const

/** Each entry is a function, or `function: code` for the conditions within that code. */
export type Exclusions = Partial<Record<keyof typeof REASONS, readonly string[]>>

/** By path below packages/broker/src. */
export const SCOPE: Readonly<Record<string, Exclusions>> = {
  'controller/alter-partition.ts': {},
  'controller/broker-changes.ts': {},
  'controller/cluster-commands.ts': {
    balancing: ['electLeaders: partition.leader === partition.replicas[0]'],
    reporting: [
      "#change: errorCode === Errors.POLICY_VIOLATION.code && event !== 'alter_in_sync'",
      '#change: isViolation'
    ],
    unrelated: ['register', 'raiseVersion']
  },
  'controller/election.ts': {
    balancing: ['chooseLeader: clientBackoffMs(nodeId) < clientBackoffMs(best)']
  },
  'controller/log-election.ts': {},
  'controller/reassignment.ts': {},
  'replica/bounds/bounds.ts': {
    tiering: ['readStartOf', 'isTiered', 'boundsOf: isTiered(input.settings, remote)'],
    unrelated: ['limitToCut', 'retentionEndOf', 'boundsOf: followsLogStart(limits)', 'boundsOf: limits.isPaused']
  },
  'replica/bounds/enforce.ts': {
    tiering: ['expiredRemoteEnd', 'bytesAfter'],
    unrelated: ['deleteLocalRecords', 'deleteExpiredSegment', 'mirroredLogStart']
  },
  'replica/corruption.ts': {},
  'replica/hosted-partition.ts': {
    narrowing: ['applyRole: replication === undefined'],
    tiering: [
      'catchUpRemoteEnd',
      'saveDiscarded',
      'commonEndOffset',
      'dropUploadedLoss',
      'hasDiverged',
      'applyRole: if (isLeader) catchUpRemoteEnd(replica, host)',
      'applyRole: if (isLeader) dropUploadedLoss(replica)'
    ]
  },
  'replica/isr-tracker.ts': {
    reporting: [
      'lags',
      'purgeHolds',
      'isAdding',
      '#applyRoles: wasInSync && !isInSync',
      '#applyRoles: isInSync && !wasInSync',
      '#applyRoles: this.#roles.isr.includes(follower.brokerId)',
      "#onResponse: response.kind !== 'accepted'"
    ]
  },
  'replica/leadership.ts': {
    reporting: ['#onWritten', '#validateAndAppend: bytes !== batch'],
    efficiency: ['expireWaits', '#onFollowerProgress'],
    tiering: ['deleteRecordsBefore: this.replica.remote === null'],
    unrelated: [
      "#validateAndAppend: compressionType !== 'producer' && compressionType !== codec",
      'untilAllCommitted',
      'appendImported',
      'appendInternal: admission !== undefined'
    ]
  },
  'replica/log-report.ts': {},
  'replica/replica.ts': {
    reporting: ['findUnread', 'hasTransactions', 'countRecords'],
    efficiency: ['checkpoint', 'prepareLogStart'],
    tiering: ['remoteGap', 'updateRemote', '#rollIfDue'],
    unrelated: ['updateSettings', 'applyRetention', 'updateLimits']
  },
  'replica/replica-state.ts': {
    reporting: ['updateRoles: roles.leader >= 0 && roles.isr.some(id => id !== nodeId)']
  },
  'replica/watermark.ts': {},
  'replica/replication/fetcher.ts': {
    reporting: ['#apply: byteCount > 0'],
    efficiency: ['durable: this.#isSendScheduled', '#maybeSend: this.#inFlight < IN_FLIGHT_MAX']
  },
  'replica/replication/follower-session.ts': {
    reporting: [
      'appended: this.#appendedMs < 0',
      '#acknowledge: this.#appendedMs >= 0 && offset >= this.#appendedOffset',
      '#respond: partition.leadership?.inSync?.isAdding(this.brokerId) === true'
    ],
    efficiency: [
      'ready: this.#isResponding',
      'committed: this.#isRequested',
      '#respond: reads.length > 0 && leftBytes <= 0'
    ],
    narrowing: [
      '#checkLogStart: this.#requested === null',
      'read: requested === null',
      'subscribe: requested === null',
      '#hasRecords: this.#requested !== null',
      '#divergence: requested === null'
    ]
  },
  'replica/replication/follower-sessions.ts': {},
  'replica/replication/follower-fetch-state.ts': {
    reporting: ["#append: error.errorName === 'CORRUPT_MESSAGE'", '#restart: logStartOffset < logEndOffset']
  },
  'replica/replication/push-stream.ts': {
    reporting: ['appended: leadership.inSync?.isAdding(session.brokerId) === true']
  },
  'replica/replication/push-subscription.ts': {},
  'replica/replication/replica-repair.ts': {
    reporting: ['#report', 'tick: replica !== null']
  },
  'replica/replication/stuck-leaders.ts': {}
}

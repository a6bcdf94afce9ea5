// Logs the replication events that an operator should know about: truncations, unclean elections and corruption.
import type { ControllerEvent } from '../../controller/controller-reporter.ts'
import type { Violation } from '../../controller/partition-invariants.ts'
import type { Replica } from '../../replica/replica.ts'
import type { ReplicaManagerOptions } from '../../replica/replica-manager.ts'
import type { ReplicaMoverOptions } from '../../replica/replica-mover.ts'
import type { ReplicationEvents } from '../../replica/replication/replication.ts'
import type { Log } from './log.ts'
import type { RepeatedLines } from './repeated-lines.ts'

const SAME_CA_HINT = 'give all brokers the same cluster.ssl.ca.location and cluster.ssl.ca.key.location'
const RESYNC_TEXT =
  'the follower cannot resume from its log after compaction or an unclean election, and resyncs from the leader'
const RESTART_TEXT =
  'the follower starts its copy of a compacted partition again, because a restart or a new leader epoch interrupted it, and ' +
  'the leader may lack tombstones for the records copied so far. Until the replica is in the ISR, avoid restarts, ' +
  'reassignments and leader elections of the partition; a higher follower.replication.throttled.rate shortens the copy'

/** Logs failed inter-broker TLS handshakes. Without this line, the quorum would lack a leader for no visible reason. */
export function peerLines(log: Log, repeated: RepeatedLines) {
  return (peer: string, error: NodeJS.ErrnoException): void => {
    const reason = /WRONG_VERSION|PACKET_LENGTH/.test(error.code ?? '') ? 'it does not use TLS' : error.message
    const message = `cannot connect to the broker at ${peer}: ${reason}; ${SAME_CA_HINT}`
    const fields = { event: 'peer_refused', peer, ...(error.code !== undefined && { code: error.code }) }
    repeated.remind(`peers ${peer} ${error.code}`, { log, level: 'warn', message, fields })
  }
}

/** Logs unclean elections, since the operator may have forgotten that they are enabled. */
export function uncleanElectionLines(log: Log, repeated: RepeatedLines) {
  return (topic: string, partition: number, leader: number): void => {
    const fields = { event: 'unclean_election', topic, partition, leader }
    const message = 'unclean leader election: the new leader was not in the ISR, so acknowledged records may be lost'
    repeated.write('unclean', { log, level: 'warn', message, fields })
  }
}

/** Logs partition changes that violate an invariant. Commands validate their input, so a violation is a bug. */
export function violationLines(log: Log, repeated: RepeatedLines) {
  return (command: ControllerEvent, { topic, partition, reason }: Violation): void => {
    const fields = { event: 'partition_change_rejected', command, topic, partition }
    const message = `the controller rejected an unsafe partition change: ${reason}; please report this as a bug`
    repeated.remind(`violation ${topic}-${partition}`, { log, level: 'error', message, fields })
  }
}

/** Logs truncations, resyncs and corruption of this broker's replicas. */
export function replicationLines(log: Log, repeated: RepeatedLines): ReplicationEvents {
  return {
    truncated(replica, fromOffset, toOffset) {
      const fields = {
        event: 'replica_truncated',
        ...partitionFields(replica),
        from_offset: fromOffset,
        to_offset: toOffset
      }
      const message = 'the follower truncated records that the leader does not have'
      repeated.write('truncated', { log, level: 'info', message, fields })
    },
    resynced(replica, logEndOffset) {
      const fields = { event: 'replica_resynced', ...partitionFields(replica), log_end_offset: logEndOffset }
      const [key, message] = replica.isBelowPurgedOffset ? ['copy restarted', RESTART_TEXT] : ['resynced', RESYNC_TEXT]
      repeated.write(key, { log, level: 'warn', message, fields })
    },
    saved(replica, fromOffset, directory) {
      const fields = { event: 'records_quarantined', ...partitionFields(replica), from_offset: fromOffset, directory }
      const message =
        'after an unclean election the follower truncates records that may have been acknowledged, and has saved a copy: delete the directory when you no longer need it'
      log.warn(message, fields)
    },
    notSaved(replica, error) {
      const fields = { event: 'records_not_quarantined', ...partitionFields(replica), err: error }
      const message =
        "after an unclean election the follower cannot save the records that it must truncate, and does not catch up: free disk space, or stop the broker and move this partition's directory away"
      repeated.remind(`not saved ${replica.topic}-${replica.index}`, { log, level: 'error', message, fields })
    },
    ...leaderChangeLines(log, repeated),
    committedDivergence(replica, offset) {
      const fields = {
        event: 'replica_contradicted',
        ...partitionFields(replica),
        offset,
        high_watermark: replica.highWatermark
      }
      log.error('the leader lacks committed records: this follower keeps them and stops fetching', fields)
    },
    invalidBatch(replica, error) {
      const fields = { event: 'replica_refused', ...partitionFields(replica), err: error }
      const message = 'the leader sent corrupt records: check its disk'
      repeated.remind(`refused ${replica.topic}-${replica.index}`, { log, level: 'error', message, fields })
    },
    unreadable(replica, error) {
      const fields = { event: 'read_failed', ...partitionFields(replica), err: error }
      const message = "the leader cannot read its log for a follower's fetch"
      repeated.remind(`unreadable ${replica.topic}-${replica.index}`, { log, level: 'error', message, fields })
    },
    corrupt(replica, hasOtherIsrMember) {
      const fields = {
        event: 'replica_damaged',
        ...partitionFields(replica),
        ...(replica.corruption && { err: replica.corruption })
      }
      const remedy = hasOtherIsrMember
        ? 'its files are quarantined and it resyncs from another replica; check the disk'
        : 'no other replica is in the ISR, so it is left unchanged; check the disk and start any stopped replica'
      // This advice applies even with another ISR member, which may be corrupt too and leave the ISR first.
      const lastResort =
        'If no replica is intact, keep all -stray directories and follow "Repairing a batch by hand" in docs/CLUSTER.md'
      log.error(`a replica is corrupt or incomplete: ${remedy}. ${lastResort}`, fields)
    }
  }
}

const partitionFields = ({ topic, index: partition }: Replica) => ({ topic, partition })

function leaderChangeLines(log: Log, repeated: RepeatedLines): Pick<ReplicationEvents, 'yielded' | 'handoverTimedOut'> {
  return {
    yielded(replica, reason) {
      const fields = { event: 'leadership_yielded', ...partitionFields(replica), reason }
      const message = 'the leader cannot serve a partition, and asks the controller to elect another replica'
      repeated.write('yielded', { log, level: 'warn', message, fields })
    },
    handoverTimedOut(replica) {
      const fields = { event: 'handover_timed_out', ...partitionFields(replica) }
      const message = 'the next leader has not caught up in time: records written with acks=1 or acks=0 may be lost'
      repeated.write('handover', { log, level: 'warn', message, fields })
    }
  }
}

/** Logs the records and directories that this broker discards or quarantines. */
export function quarantineLines(
  log: Log
): Required<
  Pick<
    ReplicaManagerOptions,
    'onRemoteRestart' | 'onDivergedSaved' | 'onRewound' | 'onStray' | 'onEvicted' | 'onDirectorySkipped'
  >
> {
  return {
    onRemoteRestart: ({ topic, index: partition, remote }, logEndOffset) =>
      log.warn('the leader lacks uploaded records, so it discards its log and continues at the end of its remote log', {
        event: 'remote_log_continued',
        topic,
        partition,
        log_end_offset: logEndOffset,
        offset: remote?.endOffset
      }),
    onDivergedSaved: ({ topic, index: partition }, fromOffset, directory) => {
      const message =
        'after an unclean election the leader discards records that its remote log may lack, and has saved a copy: delete the directory when you no longer need it'
      log.warn(message, { event: 'records_quarantined', topic, partition, from_offset: fromOffset, directory })
    },
    onRewound: ({ topic, index: partition }, fromOffset, directory) => {
      const message =
        'after a forced failover of a mirror the replica truncates its log, and has saved a copy: delete the directory when you no longer need it'
      log.warn(message, { event: 'records_quarantined', topic, partition, from_offset: fromOffset, directory })
    },
    onEvicted: ({ name: topic, id }, directory) =>
      log.warn('the disk is low on space, so the files of a deleted topic are erased before they expire', {
        event: 'deleted_topic_evicted',
        topic,
        topic_id: id,
        directory
      }),
    onDirectorySkipped: error =>
      log.warn('a partition directory cannot be read or renamed: repair it, or move it out of log.dirs', {
        event: 'partition_directory_skipped',
        path: error.path,
        err: error
      }),
    onStray: directory =>
      log.warn('a directory was quarantined: it may hold the only copy of its records', {
        event: 'stray_directory',
        directory
      })
  }
}

/** Logs the result of moving a replica to another log directory. */
export function replicaMoveLines(log: Log): ReplicaMoverOptions['onEnded'] {
  return ({ topic, index: partition }, { path }, error) => {
    const fields = { topic, partition, log_dir: path }
    if (error === null) log.info('a replica has moved to another log directory', { event: 'replica_moved', ...fields })
    else log.error('a replica stays in its log directory', { event: 'replica_move_failed', ...fields, err: error })
  }
}

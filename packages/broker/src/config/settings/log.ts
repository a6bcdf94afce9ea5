// Definitions of the settings for where and how records are stored.
import { DECOMPRESSED_BYTES_MAX } from '@streambus/protocol/records'
import { boolean, double, int, LONG_MAX, list, listOf, long, oneOf, optional } from '../setting.ts'

const MIB = 1024 * 1024
const dynamic = 'cluster'
const UNLIMITED = { default: LONG_MAX, dynamic } as const

/** Most of these settings are defaults that a topic can override (see topic.ts). */
export const LOG_SETTINGS = {
  'log.dirs': list({ default: ['./data'], doc: 'Log directories. Partitions are distributed across them.' }),
  'log.dirs.lost': list({
    default: [],
    doc: 'Ids (directory.id in meta.properties) of permanently lost log directories. Their partitions are recreated empty. A path allows a new log directory there although it has other files, or /etc/fstab lists an unmounted disk for it.'
  }),
  'log.dirs.require.data': boolean({
    default: false,
    doc: 'Whether startup fails if a log directory has no data, for example because its disk is not mounted.'
  }),
  'num.partitions': int({
    default: 1,
    min: 1,
    doc: 'Default partition count of new topics.'
  }),
  'default.replication.factor': int({
    default: 1,
    min: 1,
    max: 32_767,
    doc: 'Default replication factor of new topics. If it is not set, the number of brokers is used, up to three.'
  }),
  'log.flush.policy': oneOf({
    values: ['synced', 'os'],
    default: 'synced',
    dynamic,
    doc:
      'When a write with acks=all is acknowledged. synced: after fsync (fdatasync), so it survives a power loss. ' +
      'os: once it is in the page cache; a broker crash loses nothing, but a power loss or an OS crash loses ' +
      'unflushed records.'
  }),
  'log.flush.interval.messages': long({
    ...UNLIMITED,
    min: 1,
    doc: 'Number of unflushed records that triggers an fsync of a log, regardless of the flush policy.'
  }),
  'log.flush.interval.ms': long({
    ...UNLIMITED,
    min: 0,
    doc: 'Age of unflushed records that triggers an fsync of a log, regardless of the flush policy.'
  }),
  'log.flush.offset.checkpoint.interval.ms': int({
    default: 60_000,
    min: 1,
    doc: 'How often the broker checkpoints the recovery point of each log. After a crash, log recovery validates the records after it.'
  }),
  'log.segment.bytes': int({
    default: 1024 * MIB,
    min: 1024,
    dynamic,
    doc: 'Size at which a log rolls a new segment. A topic that does not set segment.bytes rolls at a quarter of its retention.bytes if that is smaller.'
  }),
  'log.roll.ms': optional(
    long({
      default: 0,
      min: 1,
      dynamic,
      doc: 'Age at which a log rolls a new segment. If not set, log.roll.hours applies.'
    })
  ),
  'log.roll.hours': int({
    default: 168,
    min: 1,
    doc: 'Age at which a log rolls a new segment, in hours, unless log.roll.ms is set.'
  }),
  'log.roll.jitter.ms': optional(
    long({
      default: 0,
      min: 0,
      dynamic,
      doc: 'Maximum random jitter subtracted from the roll time, so that logs do not all roll at once. If not set, log.roll.jitter.hours applies.'
    })
  ),
  'log.roll.jitter.hours': int({
    default: 0,
    min: 0,
    doc: 'Maximum roll jitter, in hours, unless log.roll.jitter.ms is set.'
  }),
  'log.retention.ms': optional(
    long({
      default: 0,
      min: -1,
      dynamic,
      doc: 'How long records are retained. -1: no limit. If not set, log.retention.minutes applies.'
    })
  ),
  'log.retention.minutes': optional(
    int({
      default: 0,
      min: -1,
      doc: 'How long records are retained, in minutes. If not set, log.retention.hours applies.'
    })
  ),
  'log.retention.hours': int({
    default: 168,
    min: -1,
    doc: 'How long records are retained, in hours, unless log.retention.ms or log.retention.minutes is set. -1: no limit.'
  }),
  'log.retention.bytes': long({
    default: -1,
    min: -1,
    dynamic,
    doc: 'Partition size above which the oldest segments are deleted. -1: no limit.'
  }),
  'log.retention.check.interval.ms': long({
    default: 300_000,
    min: 1,
    max: 2 ** 31 - 1,
    doc: 'How often the broker checks for segments that exceed retention.'
  }),
  'log.segment.delete.delay.ms': long({
    default: 60_000,
    min: 0,
    dynamic,
    doc: 'No effect: segment files are deleted immediately.'
  }),
  'log.cleanup.policy': listOf({
    values: ['delete', 'compact'],
    default: ['delete'],
    dynamic,
    doc: 'Cleanup policy. delete: remove old segments by age and size. compact: keep only the latest record of each key. Both may be listed; an empty list retains everything.'
  }),
  'log.cleaner.enable': boolean({ default: true, doc: 'Whether logs with cleanup.policy=compact are compacted.' }),
  'log.cleaner.backoff.ms': long({
    default: 15_000,
    min: 1,
    max: 2 ** 31 - 1,
    dynamic,
    doc: 'How long the log cleaner waits when there is nothing to compact.'
  }),
  'log.cleaner.dedupe.buffer.size': long({
    default: 128 * MIB,
    min: MIB,
    max: 4096 * MIB,
    dynamic,
    doc: 'Maximum memory for the key map of one compaction, at 27 bytes per key. It is allocated as needed, and only during compaction.'
  }),
  'log.cleaner.io.buffer.size': int({
    default: MIB / 2,
    min: 1024,
    max: 1024 * MIB,
    dynamic,
    doc: "Size of the log cleaner's read and write buffers."
  }),
  'log.cleaner.io.max.bytes.per.second': double({
    default: Number.MAX_VALUE,
    min: 1,
    max: Number.MAX_VALUE,
    dynamic,
    doc: "Limit on the log cleaner's combined read and write I/O, in bytes per second."
  }),
  'log.cleaner.delete.retention.ms': long({
    default: 86_400_000,
    min: 0,
    dynamic,
    doc: 'How long compaction retains tombstones.'
  }),
  'log.cleaner.replica.wait.max.ms': long({
    default: 604_800_000,
    min: -1,
    dynamic,
    doc: 'How long compaction keeps tombstones and transaction markers for a replica that is down and cannot be elected. A replica that returns later may have to copy the partition again. -1: no limit.'
  }),
  'log.cleaner.min.compaction.lag.ms': long({
    default: 0,
    min: 0,
    dynamic,
    doc: 'Records younger than this are not compacted.'
  }),
  'log.cleaner.max.compaction.lag.ms': long({
    ...UNLIMITED,
    min: 1,
    doc: 'A log with uncompacted records older than this is compacted regardless of its dirty ratio.'
  }),
  'log.cleaner.min.cleanable.ratio': double({
    default: 0.5,
    min: 0,
    max: 1,
    dynamic,
    doc: 'Minimum dirty ratio (the uncompacted fraction of a log) at which the log is compacted.'
  }),
  'log.index.interval.bytes': int({
    default: 4096,
    min: 0,
    dynamic,
    doc: 'Bytes of records between two index entries.'
  }),
  'log.index.size.max.bytes': int({
    default: 10 * MIB,
    min: 24,
    dynamic,
    doc: 'Index size at which a log rolls a new segment.'
  }),
  'log.preallocate': boolean({
    default: false,
    dynamic,
    doc: 'No effect: segments grow as they are written.'
  }),
  'log.message.timestamp.type': oneOf({
    values: ['CreateTime', 'LogAppendTime'],
    default: 'CreateTime',
    dynamic,
    doc: "Whether a record's timestamp is set by the producer (CreateTime) or by the broker (LogAppendTime)."
  }),
  'log.message.timestamp.before.max.ms': long({
    ...UNLIMITED,
    min: 0,
    doc: "How far a record's timestamp may be behind the broker's clock."
  }),
  'log.message.timestamp.after.max.ms': long({
    default: 3_600_000,
    min: 0,
    dynamic,
    doc: "How far a record's timestamp may be ahead of the broker's clock."
  }),
  'message.max.bytes': int({
    default: MIB + 12,
    min: 0,
    dynamic,
    doc: 'Maximum size of a record batch, both as received and as stored.'
  }),
  'message.max.unpacked.bytes': int({
    default: 128 * MIB,
    min: MIB,
    max: DECOMPRESSED_BYTES_MAX,
    dynamic,
    doc: 'Maximum decompressed size of a record batch. Protects against decompression bombs.'
  }),
  'compression.type': oneOf({
    values: ['producer', 'uncompressed', 'gzip', 'snappy', 'lz4', 'zstd'],
    default: 'producer',
    dynamic,
    doc: 'Compression of stored batches: as sent by the producer (producer), uncompressed, or recompressed with the given codec.'
  }),
  'compression.gzip.level': int({
    default: -1,
    min: -1,
    max: 9,
    except: 0,
    dynamic,
    doc: 'No effect: the broker compresses at the default level.'
  }),
  'compression.lz4.level': int({
    default: 9,
    min: 1,
    max: 17,
    dynamic,
    doc: 'No effect: the broker compresses at the default level.'
  }),
  'compression.zstd.level': int({
    default: 3,
    min: -131_072,
    max: 22,
    dynamic,
    doc: 'No effect: the broker compresses at the default level.'
  }),
  'min.insync.replicas': int({
    default: 1,
    min: 1,
    dynamic,
    doc: 'A write with acks=all is rejected while the ISR is smaller than this. Capped at the replication factor. If it is not set anywhere, partitions with three or more replicas use 2.'
  }),
  'unclean.leader.election.enable': boolean({
    default: false,
    dynamic,
    doc: 'Whether a replica outside the ISR may be elected leader when no in-sync replica is available. Acknowledged records may be lost.'
  }),
  'producer.id.expiration.ms': int({
    default: 86_400_000,
    min: 1,
    dynamic,
    doc: 'How long the broker retains the state of an inactive idempotent producer.'
  }),
  'producer.id.count.max': int({
    default: 2_000_000,
    min: 1,
    dynamic,
    doc: 'How many idempotent producers a principal may create on a broker at once, and per producer.id.expiration.ms. Further ones wait. An idle producer takes about 70 bytes of memory in each partition that it has written to.'
  })
} as const

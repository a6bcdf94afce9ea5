// Definitions of the settings for where and how records are stored.
import { UNPACKED_BYTES_MAX } from '@streambus/protocol/records'
import { boolean, double, int, LONG_MAX, list, listOf, long, oneOf, optional } from '../setting.ts'

const MIB = 1024 * 1024
const dynamic = 'cluster'
const NEVER = { default: LONG_MAX, dynamic } as const

/** Where and how records are kept. Most are what topics start from; a topic's own setting wins (see topic.ts). */
export const LOG_SETTINGS = {
  'log.dirs': list({ default: ['./data'], doc: 'Directories that hold the data. Partitions are spread over them.' }),
  'log.dirs.lost': list({
    default: [],
    doc: 'Ids (directory.id in meta.properties) of log directories that are lost for good. Their partitions start again, empty.'
  }),
  'log.dirs.require.data': boolean({
    default: false,
    doc: 'Whether the broker refuses to start when a log directory has no data, for example because its disk is not mounted.'
  }),
  'num.partitions': int({
    default: 1,
    min: 1,
    doc: 'Partitions of a topic that is created without a partition count.'
  }),
  'default.replication.factor': int({
    default: 1,
    min: 1,
    max: 32_767,
    doc: 'Replicas of a topic that is created without a replication factor. Unless it is set, they are as many as there are brokers, and at most three.'
  }),
  'log.flush.policy': oneOf({
    values: ['synced', 'os'],
    default: 'synced',
    dynamic,
    doc:
      'When a write with acks=all is answered. synced: after fdatasync, so it survives a power cut. os: once it is in ' +
      'the page cache; a crash of the broker loses nothing, a power cut or a crash of the machine loses what had ' +
      'not reached the disk.'
  }),
  'log.flush.interval.messages': long({
    ...NEVER,
    min: 1,
    doc: 'Number of unsynced records at which a log is synced, whatever the flush policy.'
  }),
  'log.flush.interval.ms': long({
    ...NEVER,
    min: 0,
    doc: 'Age of unsynced records at which a log is synced, whatever the flush policy.'
  }),
  'log.flush.offset.checkpoint.interval.ms': int({
    default: 60_000,
    min: 1,
    doc: 'How often the broker records how far its logs are synced. After a crash, the next start checks what came later.'
  }),
  'log.segment.bytes': int({
    default: 1024 * MIB,
    min: 1024,
    dynamic,
    doc: 'Size at which a log starts a new segment. A topic that does not set segment.bytes starts one at a quarter of its retention.bytes at the latest.'
  }),
  'log.roll.ms': optional(
    long({ default: 0, min: 1, dynamic, doc: 'Age at which a log starts a new segment. Not set: log.roll.hours.' })
  ),
  'log.roll.hours': int({
    default: 168,
    min: 1,
    doc: 'Age at which a log starts a new segment, unless log.roll.ms is set.'
  }),
  'log.roll.jitter.ms': optional(
    long({
      default: 0,
      min: 0,
      dynamic,
      doc: 'That age is shortened by a random time up to this, so that logs do not all start a segment at once. Not set: log.roll.jitter.hours.'
    })
  ),
  'log.roll.jitter.hours': int({ default: 0, min: 0, doc: 'As log.roll.jitter.ms, in hours.' }),
  'log.retention.ms': optional(
    long({
      default: 0,
      min: -1,
      dynamic,
      doc: 'How long records are kept; -1: for ever. Not set: log.retention.minutes.'
    })
  ),
  'log.retention.minutes': optional(
    int({ default: 0, min: -1, doc: 'How long records are kept, in minutes. Not set: log.retention.hours.' })
  ),
  'log.retention.hours': int({
    default: 168,
    min: -1,
    doc: 'How long records are kept, in hours, unless log.retention.ms or log.retention.minutes is set; -1: for ever.'
  }),
  'log.retention.bytes': long({
    default: -1,
    min: -1,
    dynamic,
    doc: 'Size above which a partition deletes its oldest segments; -1: never.'
  }),
  'log.retention.check.interval.ms': long({
    default: 300_000,
    min: 1,
    max: 2 ** 31 - 1,
    doc: 'How often the broker deletes what retention allows it to.'
  }),
  'log.segment.delete.delay.ms': long({
    default: 60_000,
    min: 0,
    dynamic,
    doc: 'No effect: deleted segments leave the disk at once.'
  }),
  'log.cleanup.policy': listOf({
    values: ['delete', 'compact'],
    default: ['delete'],
    dynamic,
    doc: 'What happens to old records. delete: they go by age and size. compact: only the last record of each key stays. Both together do both; empty keeps everything.'
  }),
  'log.cleaner.enable': boolean({ default: true, doc: 'Whether logs with cleanup.policy=compact are compacted.' }),
  'log.cleaner.backoff.ms': long({
    default: 15_000,
    min: 1,
    max: 2 ** 31 - 1,
    dynamic,
    doc: 'How long the cleaner waits when there is nothing to compact.'
  }),
  'log.cleaner.dedupe.buffer.size': long({
    default: 128 * MIB,
    min: MIB,
    max: 4096 * MIB,
    dynamic,
    doc: 'Most memory for the keys of one compaction, at 27 bytes per key. The broker takes only what it needs, and only while it compacts.'
  }),
  'log.cleaner.io.buffer.size': int({
    default: MIB / 2,
    min: 1024,
    max: 1024 * MIB,
    dynamic,
    doc: 'Size of the buffers with which compaction reads and writes.'
  }),
  'log.cleaner.io.max.bytes.per.second': double({
    default: Number.MAX_VALUE,
    min: 1,
    max: Number.MAX_VALUE,
    dynamic,
    doc: 'Bytes per second that compaction may read and write in all.'
  }),
  'log.cleaner.delete.retention.ms': long({
    default: 86_400_000,
    min: 0,
    dynamic,
    doc: 'How long compaction keeps tombstones.'
  }),
  'log.cleaner.min.compaction.lag.ms': long({
    default: 0,
    min: 0,
    dynamic,
    doc: 'Records younger than this are not compacted.'
  }),
  'log.cleaner.max.compaction.lag.ms': long({
    ...NEVER,
    min: 1,
    doc: 'A log with uncompacted records older than this is compacted, however few they are.'
  }),
  'log.cleaner.min.cleanable.ratio': double({
    default: 0.5,
    min: 0,
    max: 1,
    dynamic,
    doc: 'Share of a log that must be uncompacted before compaction begins.'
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
    doc: 'Size of an index at which its log starts a new segment.'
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
    doc: 'Which timestamp records carry: the one of the producer (CreateTime) or the time of the append (LogAppendTime).'
  }),
  'log.message.timestamp.before.max.ms': long({
    ...NEVER,
    min: 0,
    doc: 'How far in the past a producer may date a record.'
  }),
  'log.message.timestamp.after.max.ms': long({
    default: 3_600_000,
    min: 0,
    dynamic,
    doc: 'How far in the future a producer may date a record.'
  }),
  'message.max.bytes': int({
    default: MIB + 12,
    min: 0,
    dynamic,
    doc: 'Largest record batch, as it arrives and as it is stored.'
  }),
  'message.max.unpacked.bytes': int({
    default: 128 * MIB,
    min: MIB,
    max: UNPACKED_BYTES_MAX,
    dynamic,
    doc: 'Largest size of the records of one batch after decompression: a guard against small batches that unpack to huge ones.'
  }),
  'compression.type': oneOf({
    values: ['producer', 'uncompressed', 'gzip', 'snappy', 'lz4', 'zstd'],
    default: 'producer',
    dynamic,
    doc: 'How batches are stored: as the producer sent them (producer), uncompressed, or compressed again with this codec.'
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
    doc: 'When no replica in sync is there, one that lacks acknowledged records may lead: these are lost.'
  }),
  'producer.id.expiration.ms': int({
    default: 86_400_000,
    min: 1,
    dynamic,
    doc: 'How long an idempotent producer may be silent before the broker forgets it.'
  })
} as const

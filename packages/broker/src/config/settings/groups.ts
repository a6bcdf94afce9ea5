// Definitions of the settings for consumer groups and their committed offsets.
import { boundSetting, dynamicSettings, int, listOf, long, oneOf } from '../setting.ts'

const MINUTE_MS = 60_000

/** These settings have Kafka's names and defaults. */
export const GROUP_SETTINGS = {
  ...dynamicSettings({
    'group.min.session.timeout.ms': int({
      default: 6_000,
      min: 1,
      doc: 'Minimum session timeout that a member of a classic group may request.'
    }),
    'group.max.session.timeout.ms': int({
      default: 30 * MINUTE_MS,
      min: 1,
      doc: 'Maximum session timeout that a member of a classic group may request.'
    }),
    'group.initial.rebalance.delay.ms': int({
      default: 3_000,
      min: 0,
      doc: 'How long an empty classic group waits for more members before the first rebalance.'
    }),
    'group.max.size': int({
      default: 2 ** 31 - 1,
      min: 1,
      doc: 'Maximum number of members in a classic group.'
    }),
    'group.consumer.session.timeout.ms': int({
      default: 45_000,
      min: 1,
      doc: 'Session timeout in the consumer protocol (KIP-848): a member that sends no heartbeat for this long is removed from its group.'
    }),
    'group.consumer.heartbeat.interval.ms': int({
      default: 5_000,
      min: 1,
      doc: 'Heartbeat interval in the consumer protocol. Must be shorter than the session timeout.'
    }),
    'group.consumer.assignment.interval.ms': int({
      default: 0,
      min: 0,
      doc:
        'Minimum time between two assignment computations for a consumer protocol group; changes in between are ' +
        'batched. A group of more than 100 members waits at least one millisecond per member.'
    }),
    'group.consumer.min.session.timeout.ms': boundSetting('Lower', 'consumer.session.timeout.ms', {
      default: 45_000,
      min: 1
    }),
    'group.consumer.max.session.timeout.ms': boundSetting('Upper', 'consumer.session.timeout.ms', {
      default: 60_000,
      min: 1
    }),
    'group.consumer.min.heartbeat.interval.ms': boundSetting('Lower', 'consumer.heartbeat.interval.ms', {
      default: 5_000,
      min: 1
    }),
    'group.consumer.max.heartbeat.interval.ms': boundSetting('Upper', 'consumer.heartbeat.interval.ms', {
      default: 15_000,
      min: 1
    }),
    'group.consumer.max.size': int({
      default: 2 ** 31 - 1,
      min: 1,
      doc: 'Maximum number of members in a consumer protocol group.'
    }),
    'group.consumer.assignors': listOf({
      default: ['uniform', 'range'],
      values: ['uniform', 'range'],
      doc: 'Server-side assignors available to consumer protocol groups. The first is the default.'
    }),
    'group.consumer.migration.policy': oneOf({
      default: 'bidirectional',
      values: ['bidirectional', 'upgrade', 'downgrade', 'disabled'],
      doc: 'Whether a non-empty group may migrate from the classic to the consumer protocol (upgrade), back (downgrade), both ways (bidirectional) or not at all (disabled).'
    }),
    'offset.metadata.max.bytes': int({
      default: 4_096,
      min: 0,
      doc: 'Maximum length, in characters, of the metadata committed with an offset.'
    }),
    'offsets.retention.minutes': int({
      default: 7 * 24 * 60,
      min: 1,
      doc: "How long a group's committed offsets are retained after its last member leaves, in minutes. The cluster's downtime does not count."
    }),
    'offsets.retention.check.interval.ms': long({
      default: 10 * MINUTE_MS,
      min: 1,
      doc: 'How often the coordinator removes expired offsets.'
    }),
    'offsets.commit.timeout.ms': int({
      default: 5_000,
      min: 1,
      doc: 'How long the group coordinator waits for a write to __consumer_offsets to be committed before it responds with an error.'
    })
  }),
  'offsets.topic.num.partitions': int({
    default: 50,
    min: 1,
    doc: "Partition count of __consumer_offsets at creation. The leader of a group's partition is the group's coordinator."
  }),
  'offsets.topic.replication.factor': int({
    default: -1,
    min: -1,
    max: 32_767,
    doc: 'Replication factor of __consumer_offsets at creation. -1: default.replication.factor.'
  }),
  'offsets.topic.segment.bytes': int({
    default: 100 * 1024 * 1024,
    min: 1_048_576,
    doc: 'Segment size of __consumer_offsets at creation. Smaller segments are compacted sooner and load faster.'
  })
} as const

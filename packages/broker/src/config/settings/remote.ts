// Definitions of the settings for the object store: tiered storage and continuous backup.
import { boolean, int, LONG_MAX, long, string } from '../setting.ts'

const dynamic = 'cluster'
const S3_PARAMETERS = ['endpoint', 'region', 'profile', 'addressing', 'sse', 'sse-kms-key-id', 'sse-bucket-key']
const PARAMETER = `(?:${S3_PARAMETERS.join('|')})=`
const S3_URL = new RegExp(String.raw`s3://[\w.-]+(?:/[^\s?#@]*)?(?:\?(?!.*%40)(?:${PARAMETER}[^\s?#@&]+(?:&|$))+)?`)
const FILE_URL = /file:\/\/[^/?#@]*\/[^?#]+/
/** Match the parts of an invalid URL that may be secrets, which its error message must not quote. */
const USER_INFO = /(?<=\/\/)[^/].*(?:@|%40)|^[^/]*@/s
const UNKNOWN_PARAMETERS = new RegExp(String.raw`([?&](?!${PARAMETER})|(?<=\?.*)\?).+`, 's')

const STORE_SETTINGS = {
  'remote.storage.url': string({
    default: '',
    pattern: new RegExp(`^(?:${S3_URL.source}|${FILE_URL.source})?$`, 'i'),
    redact: text => text.replace(USER_INFO, '***@').replace(UNKNOWN_PARAMETERS, '$1***'),
    allowed: `empty, file:///path or s3://bucket/prefix with the optional parameters ${S3_PARAMETERS.join(', ')}, but without credentials, because clients can read settings. Put them in AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY`,
    doc: 'Object store for tiered topics and the continuous backup; the same on all brokers. For a store other than AWS, append ?endpoint=URL. Empty: both are off.'
  }),
  'remote.backup.interval.ms': long({
    default: 20_000,
    min: 0,
    dynamic,
    doc: 'How often the continuous backup takes a cut. Each costs one PUT, and one per broker with new records. 0: off.'
  }),
  'remote.backup.retention.ms': long({
    default: 86_400_000,
    min: 0,
    dynamic,
    doc: 'How long cuts stay restorable: all of the last 15 minutes, then one per 15 minutes. The newest expires only while the backup is off. Deleted data stays in the object store for up to 2.25 times as long.'
  }),
  'remote.backup.daily.cuts': int({
    default: 0,
    min: 0,
    dynamic,
    doc: 'Also keeps the first cut of this many days (UTC), including today. Deleted data stays in the object store for up to twice as long.'
  }),
  'remote.backup.weekly.cuts': int({
    default: 0,
    min: 0,
    dynamic,
    doc: 'Like remote.backup.daily.cuts, for weeks that begin on Monday.'
  }),
  'remote.log.storage.system.enable': boolean({
    default: false,
    dynamic,
    doc: "Kafka's switch for tiered storage. remote.storage.url alone enables it here; true requires that setting."
  }),
  'log.local.retention.ms': long({
    default: -2,
    min: -2,
    dynamic,
    doc: 'How long a tiered topic keeps uploaded records on the disks. It closes a segment only once that has 1 MiB or is 6 hours old. -1: no limit. -2: as retention.ms.'
  }),
  'log.local.retention.bytes': long({
    default: -2,
    min: -2,
    dynamic,
    doc: 'Local size of a tiered partition above which uploaded segments are deleted from the disks. -1: no limit. -2: as retention.bytes.'
  }),
  'remote.log.manager.task.interval.ms': long({
    default: 30_000,
    min: 1,
    dynamic,
    doc: 'How often a leader checks for remote segments that exceed retention. Unneeded objects are deleted every second time. Uploads start within a second, or this interval if it is shorter.'
  }),
  'remote.log.manager.copy.max.bytes.per.second': long({
    default: LONG_MAX,
    min: 1,
    dynamic,
    doc: 'Limits the average rate at which this broker uploads the segments of tiered topics.'
  }),
  'remote.fetch.cache.bytes': long({
    default: 128 * 1024 * 1024,
    min: 4 * 1024 * 1024,
    doc: 'Memory for reading remote segments: cached data, indexes and downloads in flight. Unused data is freed after 30 to 40 s.'
  }),
  'remote.fetch.max.wait.ms': int({
    default: 500,
    min: 1,
    dynamic,
    doc: 'How long a Fetch request that asks not to wait still waits for a download, if it has no other records.'
  }),
  'remote.list.offsets.request.timeout.ms': long({
    default: 30_000,
    min: 1,
    dynamic,
    doc: 'How long a search by timestamp waits for the object store, unless the ListOffsets request has its own timeout.'
  }),
  'remote.log.manager.fetch.max.bytes.per.second': long({
    default: LONG_MAX,
    min: 1,
    dynamic,
    doc: 'Limits the average rate at which this broker downloads remote segments for readers.'
  })
} as const

export const REMOTE_SETTINGS = {
  ...STORE_SETTINGS,
  'remote.storage.origin.url': {
    ...STORE_SETTINGS['remote.storage.url'],
    doc: "Where a restored cluster first looks for the old cluster's segments until it has copied them. It only reads there. ?profile=NAME selects another key. Empty: only the URL that the restore used."
  }
} as const

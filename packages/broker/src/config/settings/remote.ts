// Definitions of the settings for the object store: tiered storage and continuous backup.
import { string } from '../setting.ts'

export const REMOTE_SETTINGS = {
  'remote.storage.url': string({
    default: '',
    pattern: /^(|s3:\/\/[^\s/?#@]+[^\s#]*|file:\/\/.+)$/i,
    allowed:
      'empty, s3://bucket/prefix or file:///path, without credentials, because clients can read settings. Put them in AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY',
    doc: 'Object store for tiered topics and the continuous backup; the same on all brokers. For a store other than AWS, append ?endpoint=URL. Empty: both are off.'
  })
} as const

// What a client declares for a repeating job. Requests and the records of `__consumer_offsets` share these fields.
import { array, boolean, bytes, fields, string } from './schema/index.ts'

/** When a schedule occurs, and the record that each occurrence adds to the topic. */
export interface ScheduleDefinition {
  readonly cron: string
  readonly timeZone: string
  readonly key: Buffer | null
  readonly value: Buffer
  readonly headers: readonly { readonly key: string; readonly value: Buffer }[]
  /** Whether an occurrence is skipped while the last added one is unfinished. Default: false. */
  readonly skipIfUnfinished?: boolean
}

export const SCHEDULE_DEFINITION = fields(
  string('cron'),
  string('timeZone'),
  bytes('key', { nullable: '0+' }),
  bytes('value'),
  array('headers', [string('key'), bytes('value')]),
  boolean('skipIfUnfinished', { tag: 0 })
)

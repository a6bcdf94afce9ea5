// What a client declares for a repeating job. Requests and the records of `__consumer_offsets` share these fields.
import { array, bytes, fields, string } from './schema/index.ts'

/** The record that each occurrence of a schedule adds to the topic. */
export interface ScheduledJob {
  readonly key: Buffer | null
  readonly value: Buffer
  readonly headers: readonly { readonly key: string; readonly value: Buffer }[]
}

export interface ScheduleDefinition extends ScheduledJob {
  readonly cron: string
  readonly timeZone: string
}

export const SCHEDULE_DEFINITION = fields(
  string('cron'),
  string('timeZone'),
  bytes('key', { nullable: '0+' }),
  bytes('value'),
  array('headers', [string('key'), bytes('value')])
)

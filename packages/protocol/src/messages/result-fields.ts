// The fields with which the responses of StreamBus's own APIs begin.
import { fields, int16, int32, string } from '../schema/index.ts'

export const RESULT = fields(
  int32('throttleTimeMs', { fallback: 0 }),
  int16('errorCode'),
  string('errorMessage', { nullable: '0+' })
)

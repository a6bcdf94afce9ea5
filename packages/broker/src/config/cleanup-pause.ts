// Defines the topic setting that pauses retention, compaction and group offset expiry, so that restored records can be
// read. A topic is paused for as long as it has the setting; the active controller removes it when its time has passed.
import { CLEANUP_PAUSE, parsePause, UNTIL_REMOVED } from '@streambus/protocol/cleanup-pause'
import { type Setting, string } from './setting.ts'

export { CLEANUP_PAUSE, parsePause, UNTIL_REMOVED }

/** The pause of a restored topic. */
export const RESTORE_PAUSE = '24h'

const ALLOWED = `a duration such as 90m, 12h or 3d, a time such as 2030-01-31T18:00Z, or ${UNTIL_REMOVED}`

export const CLEANUP_PAUSE_SETTING: Setting<string> = {
  ...string({
    default: '',
    allowed: ALLOWED,
    doc: "Pauses retention, compaction and the expiry of the topic's group offsets. A restore sets it. Once all partitions have a leader, the controller replaces a duration with its end time, and removes the setting at that time."
  }),
  parse: text => (text.trim() !== '' && parsePause(text) === null ? { problem: ALLOWED } : { value: text.trim() })
}

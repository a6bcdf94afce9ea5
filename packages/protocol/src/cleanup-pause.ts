// The topic setting with which StreamBus pauses retention and compaction, for brokers and admin clients.

export const CLEANUP_PAUSE = 'streambus.cleanup.paused.until'
/** The value of a pause that lasts until the operator removes the setting. */
export const UNTIL_REMOVED = 'removed'

// The features of `streambus/queue` that a run may use besides plain jobs. They need a cluster with job control.
import type { GroupSettings } from './groups.ts'

export const FEATURES = [
  'ids',
  'schedules',
  'cancellation',
  'runAt',
  'keepLocks',
  'RetryError',
  'rate limit',
  'moves'
] as const
export type Feature = (typeof FEATURES)[number]

/** Turns off the settings of the features that the run does not have. */
export function limitedTo<Settings extends GroupSettings>(features: readonly Feature[], group: Settings): Settings {
  return {
    ...group,
    keepsLocks: group.keepsLocks && features.includes('keepLocks'),
    usesRetryError: group.usesRetryError && features.includes('RetryError'),
    rateLimit: features.includes('rate limit') ? group.rateLimit : null
  }
}

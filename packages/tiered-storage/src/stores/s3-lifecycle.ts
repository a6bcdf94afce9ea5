// Reads from a versioned bucket's lifecycle rules how long it keeps deleted objects.
import type { Versioning } from '../object-store.ts'
import { errorCodeOf, xmlText } from './s3-errors.ts'
import type { HttpResponse } from './s3-http.ts'

/**
 * Conditions that exempt some objects from a rule. NewerNoncurrentVersions exempts nearly all, because a deleted
 * object usually has only one version.
 */
const EXEMPTIONS = /<Tag>|<(ObjectSizeGreaterThan|ObjectSizeLessThan|NewerNoncurrentVersions)>[1-9]/

export const UNKNOWN_LIFECYCLE: Versioning = { lifecycle: 'unknown', days: null }

/** Interprets the response to GetBucketLifecycleConfiguration for the objects below `prefix`. */
export function versioningOf(response: HttpResponse, prefix: string): Versioning {
  const xml = response.body.toString()
  if (!xml.includes('<LifecycleConfiguration') && errorCodeOf(response) !== 'NoSuchLifecycleConfiguration')
    return UNKNOWN_LIFECYCLE
  const ruleDays = Array.from(xml.matchAll(/<Rule>.*?<\/Rule>/gs), ([rule]) => rule)
    .filter(rule => xmlText(rule, 'Status') === 'Enabled' && prefix.startsWith(xmlText(rule, 'Prefix') ?? ''))
    .filter(rule => !EXEMPTIONS.test(rule))
    .map(rule => /<NoncurrentVersionExpiration>.*?<\/NoncurrentVersionExpiration>/s.exec(rule)?.[0] ?? '')
    .map(expiration => Number(xmlText(expiration, 'NoncurrentDays')))
    .filter(days => days > 0)
  if (ruleDays.length === 0) return { lifecycle: 'keeps', days: null }
  return { lifecycle: 'expires', days: Math.min(...ruleDays) }
}

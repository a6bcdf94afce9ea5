// Reads the diagnosis from the admin API.
import type { Finding } from '@streambus/diagnosis'
import { type AdminRequest, getInCamelCase } from './admin-http.ts'
import type { AdminEvent } from './history.ts'

export interface AdminIncident extends Finding {
  readonly since: string
  readonly consequences: readonly Finding[]
  /** The related events that preceded the incident. A release without the history omits the field. */
  readonly changedBefore?: readonly AdminEvent[]
}

export interface AdminDiagnosis {
  readonly computedAt: string
  readonly computedBy: number
  readonly missingBrokers: readonly number[]
  /** Brokers of earlier releases omit this. */
  readonly unmeasuredBrokers?: readonly number[]
  readonly omittedFindings: number
  /** The most urgent first. */
  readonly findings: readonly AdminIncident[]
  /** The mistakes that have done no harm yet. Brokers of earlier releases omit this. */
  readonly hints?: readonly Finding[]
}

/** An incident's age, by the brokers' clock. It is at least 1 s, because the diagnosis is not more precise. */
export function incidentAgeMs({ since }: AdminIncident, { computedAt }: AdminDiagnosis): number {
  return Math.max(1000, Date.parse(computedAt) - Date.parse(since))
}

/** Null if the broker runs a release without the diagnosis. Rejects if it has no recent diagnosis. */
export async function readDiagnosis(request: AdminRequest): Promise<AdminDiagnosis | null> {
  type Body = (AdminDiagnosis & { readonly error?: string; readonly message?: string }) | null
  const body = await getInCamelCase<Body>(request, '/api/v1/diagnosis')
  if (body !== null && Array.isArray(body.findings)) return body
  if (body?.error === 'not_found') return null
  throw new Error(body?.message ?? 'the admin port returned no diagnosis')
}

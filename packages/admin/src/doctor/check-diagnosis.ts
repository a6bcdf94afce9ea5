// The first part of the `doctor` report: the diagnosis that the brokers have computed.
import { counted, formatDuration } from '@streambus/base/format'
import { currentFindings, currentSeverity, type Finding, unmeasuredBrokersOf } from '@streambus/diagnosis'
import { eventLine } from '@streambus/diagnosis/history'
import { LoginRequiredError } from '../monitoring/admin-http.ts'
import { type AdminDiagnosis, type AdminIncident, incidentAgeMs } from '../monitoring/diagnosis.ts'
import { type CheckResult, failed, ok, skipped, warning } from './check-result.ts'
import type { DoctorFacts } from './facts.ts'

const CHECK = 'diagnosis'
const LOSSES: readonly Finding['cause'][] = ['records-lost', 'records-skipped']

/** The incidents come first, and the hints last. */
export function checkDiagnosis({ admin, adminRemedy }: DoctorFacts): CheckResult[] {
  if (adminRemedy !== undefined) return [warning(CHECK, 'incidents are unknown without the admin port', adminRemedy)]
  // `checkHealth` reports an unreachable admin port.
  if (admin?.diagnosis === undefined || admin.health.error !== null) {
    return [skipped(CHECK, 'requires the admin port; see the check "admin port"')]
  }
  const { value, error } = admin.diagnosis
  const remedy =
    error instanceof LoginRequiredError ? "use an administrator's login" : 'try the admin port of another broker'
  if (error !== null) return [warning(CHECK, `unavailable: ${error.message}`, remedy)]
  if (value === null) return [skipped(CHECK, 'the broker runs a release without the diagnosis')]
  const { findings, missingBrokers, omittedFindings, hints = [] } = value
  const unmeasuredBrokers = unmeasuredBrokersOf(value)
  const rows = findings.map(incident => rowOf(incident, value))
  if (omittedFindings > 0) rows.push(skipped(CHECK, `${counted(omittedFindings, 'similar finding')} not listed`))
  const unexplained = missingBrokers.filter(id => !findings.some(({ brokers }) => brokers.includes(id)))
  if (unexplained.length > 0) {
    const found = `incomplete: no report from broker ${unexplained.join(', ')}`
    rows.push(
      warning(CHECK, found, 'this is normal during a restart or upgrade; otherwise run `streambus cluster status`')
    )
  }
  if (rows.length === 0) rows.push(ok(CHECK, 'no findings'))
  if (unmeasuredBrokers.length > 0) {
    const reason = `broker ${unmeasuredBrokers.join(', ')} has client metrics off, or runs an earlier release`
    rows.push(skipped(CHECK, `failing or slow requests are not seen: ${reason}`))
  }
  return [...rows, ...hints.map(hintRowOf)]
}

function hintRowOf(hint: Finding): CheckResult {
  return { ...ok(CHECK, `Harmless so far: ${textOf(hint)}`), wayOut: hint.next, hint: hint.cause }
}

function textOf({ title, evidence }: Finding): string {
  return [`${title}.`, ...evidence].join(' ').replace(/\.$/, '')
}

function rowOf(incident: AdminIncident, diagnosis: AdminDiagnosis): CheckResult {
  const { cause, subject, next, since, consequences } = incident
  const isGroup = subject.kind === 'group'
  // Scripts rely on the exit code: a group fails the check only once it has lost records.
  const hasLostRecords = currentFindings(incident).some(each => LOSSES.includes(each.cause))
  const isFailure = currentSeverity(incident) === 'critical' && (hasLostRecords || !isGroup)
  const row = (isFailure ? failed : warning)(isGroup ? 'groups' : CHECK, textOf(incident), next)
  const began = `Began ${formatDuration(incidentAgeMs(incident, diagnosis))} ago, at ${since.replace(/\.\d+Z$/, 'Z')}.`
  const changedBefore = (incident.changedBefore ?? []).map(
    each => `${each.time.replace(/\.\d+Z$/, 'Z')} ${eventLine(each)}`
  )
  const titles = consequences.map(each => each.title)
  return { ...row, cause, began, consequences: titles, ...(changedBefore.length > 0 && { changedBefore }) }
}
